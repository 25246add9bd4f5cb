//! Passes the stores' versions from Cargo.lock to the program as compile-time variables.

const CRATES: [&str; 4] = ["fjall", "redb", "heed", "librocksdb-sys"];

fn main() {
    println!("cargo:rerun-if-changed=Cargo.lock");
    let lock = std::fs::read_to_string("Cargo.lock").expect("cargo writes Cargo.lock");
    for name in CRATES {
        let (_, package) = lock.split_once(&format!("name = \"{name}\"\n")).expect(name);
        let version = package.split('"').nth(1).expect("a version follows the name");
        // The version of librocksdb-sys has the form "CRATE_VERSION+ROCKSDB_VERSION".
        let version = version.rsplit('+').next().unwrap();
        println!("cargo:rustc-env=VERSION_{}={version}", name.replace('-', "_").to_uppercase());
    }
}
