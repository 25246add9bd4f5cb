import { describe, expect, test } from "vitest";
import { listCodeHashes, listUserCode } from "../../../bench/plan/user-code.ts";
import { parseSettingLists, parseVariant } from "../../../bench/spec/engine-list.ts";
import {
  checkAllowed,
  flattenOptions,
  formatOptions,
  listDroppedOptions,
  parseOptionString,
  parseOptionsFile,
} from "../../../engines/drivers/rocksdb-options.ts";

const FILE = `# A comment
[Version]
  rocksdb_version=7.8.3
[DBOptions]
  wal_dir=/var/lib/wal
  create_if_missing=false
  listeners={id=A;x=1}:{id=B}
[CFOptions "default"]
  table_factory=BlockBasedTable
  compression_per_level=kNoCompression\\:kZSTD  # Two levels
  compression_opts={level=3;strategy=0;}
[TableOptions/BlockBasedTable "default"]
  filter_policy=bloomfilter:10:false
`;

const READ_AMP = "block_based_table_factory.read_amp_bytes_per_bit";

const parseFile = (text: string) => parseOptionsFile(text, "optionsFile a.ini");

describe("options of RocksDB", () => {
  test("a file becomes option strings without its paths", () => {
    const { version, options } = parseFile(FILE);
    expect(version).toBe("7.8.3");
    expect(formatOptions(options).split("\n")).toEqual([
      "listeners={{id=A;x=1}:{id=B}}",
      "compression_per_level=kNoCompression:kZSTD",
      "compression_opts={level=3;strategy=0;}",
      "block_based_table_factory={filter_policy=bloomfilter:10:false}",
    ]);
  });

  test("a value in a file cannot bring a second option with it", () => {
    const { options } = parseFile("[DBOptions]\nmax_open_files=1;wal_dir=/x");
    expect(formatOptions(options)).toBe("max_open_files={1;wal_dir=/x}");
    expect(() => parseFile("[DBOptions]\na=1};wal_dir=/x;b={")).toThrow("line 2 has unbalanced");
  });

  test.each([
    ["", "it has no options"],
    ["num_levels=3", "line 1 is not name=value within a section"],
    [`${FILE}[CFOptions "users"]`, 'set columnFamily to one of "default", "users"'],
    [`${FILE}[TableOptions/PlainTable "default"]`, "which would not be used"],
  ])("a bad file is refused (%#)", (text, message) => {
    expect(() => parseFile(text)).toThrow(message);
  });

  test("a column family is selected by its name, with the options of the database", () => {
    const text = `${FILE}[CFOptions "a\\:b"]\nttl=1\n[TableOptions/PlainTable "c"]`;
    const select = (name: string) => parseOptionsFile(text, "optionsFile a.ini", name).options;
    expect(select("a:b").map(({ name }) => name)).toEqual(["listeners", "ttl"]);
    expect(() => select("d")).toThrow('no column family "d"; set columnFamily to one of');
  });

  test.each([
    ["manual_wal_flush=true", "would not survive a killed process"],
    ["manual_wal_flush={1}", "would not survive a killed process"],
    ["compaction_style=kCompactionStyleFIFO", "would delete live records"],
    ["comparator=rocksdb.ReverseBytewiseComparator", "ordered by their bytes"],
    ["wal_dir=/x", "manages the store's folder"],
    ["block_based_table_factory={block_cache=1G}", "comes from --cache"],
    ["block_based_table_factory.filter_policy=rocksdb.BuiltinBloomFilter", "bits per key"],
    ["a={b=1", "unbalanced braces"],
    ["num_levels", "is not name=value"],
  ])("%s is refused", (text, message) => {
    expect(() => checkAllowed(parseOptionString(text), "options")).toThrow(message);
  });

  test.each([
    ["a=4M;b=1;c=0.5;e=nullptr", "a=4194304;b=true;c=0.500000", []],
    ["arena_block_size=0;ttl=18446744073709551614", "arena_block_size=1024;ttl=2592000", []],
    ["max_open_files=0", "max_open_files=20", ["max_open_files=0 (it uses 20)"]],
    ["a=-1;ttl=0", "a=20;ttl=5", ["a=-1 (it uses 20)", "ttl=0 (it uses 5)"]],
    ["a=fixed:8;b={c=2}", "a=rocksdb.FixedPrefix.8;b={c=2;d=3}", []],
    ["a=1:{1}:{2};b=kZSTD:{kLZ4}", "a=1:1:2;b=kZSTD:kLZ4", []],
    ["a=1:2;b=1:1", "a=2:1;b=1:1:1", ["a=1:2 (it uses 2:1)", "b=1:1 (it uses 1:1:1)"]],
    [`${READ_AMP}=8589934592`, `${READ_AMP}=0`, []],
    [`${READ_AMP}=8589934593`, `${READ_AMP}=0`, [`${READ_AMP}=8589934593 (it uses 0)`]],
    ["a=1;b={c=2}", "b={c=3}", ["a=1 (ignored)", "b.c=2 (it uses 3)"]],
    ["a=bloomfilter", "a=nullptr", ["a=bloomfilter (it uses nullptr)"]],
    ["a=bloomfilter:x", "a=bloomfilter:10", ["a=bloomfilter:x (it uses bloomfilter:10)"]],
    ["a=false;b=kLZ4", "a=true;b=kLZ4HC", ["a=false (it uses true)", "b=kLZ4 (it uses kLZ4HC)"]],
  ])("%s is compared with %s", (requested, effective, dropped) => {
    const [wanted, used] = [requested, effective].map((t) => flattenOptions(parseOptionString(t)));
    expect(listDroppedOptions(wanted!, used!)).toEqual(dropped);
  });

  test("flags carry an option string unchanged", () => {
    const engine = "rocksdb-native";
    const options = "a=1;b={c=2};d.e=0.5";
    expect(parseVariant(`${engine} options=${options}`).settings).toEqual({ options });
    const lists = parseSettingLists([`${engine}.options=${options}`], [engine]);
    expect(lists.get(engine)).toEqual({ options: [options] });
  });

  test("the library is user code, and both files identify a run", () => {
    const engineSettings = { library: "fork.so", optionsFile: "a.ini" };
    expect(listUserCode("rocksdb-native", engineSettings)).toEqual(["fork.so"]);
    expect(listUserCode("rocksdb-native", { library: "" })).toEqual([]);
    const files = ["fork.so", "a.ini", "b.ini"].map((path) => ({ path, sha256: `#${path}` }));
    const hashes = listCodeHashes({ engine: "rocksdb-native", engineSettings }, files);
    expect(hashes).toEqual(["#fork.so", "#a.ini"]);
  });
});
