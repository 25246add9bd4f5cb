package main

import (
	"encoding/binary"
	"math/bits"
)

// random is SplitMix64: Steele, Lea and Flood, "Fast splittable pseudorandom number generators",
// 2014.
type random uint64

func (r *random) next() uint64 {
	*r += 0x9e3779b97f4a7c15
	mixed := uint64(*r)
	mixed = (mixed ^ (mixed >> 30)) * 0xbf58476d1ce4e5b9
	mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111eb
	return mixed ^ (mixed >> 31)
}

// below returns a random integer in [0, limit).
func (r *random) below(limit int64) int64 {
	high, _ := bits.Mul64(r.next(), uint64(limit))
	return int64(high)
}

// setKey writes a record's number into the first eight bytes of the key, big-endian, so that keys
// sort in numeric order. The rest of the key is padded with "0".
func setKey(key []byte, number int64) {
	binary.BigEndian.PutUint64(key, uint64(number))
}

func newKey(size int) []byte {
	key := make([]byte, size)
	for i := range key {
		key[i] = '0'
	}
	return key
}

const (
	// Longer than any block or window over which a store compresses.
	poolBytes = 4 << 20
	// Bytes of one compressible piece.
	piece = 100
)

// values generates values as consecutive slices of a pool. Each piece of the pool is a random
// prefix, repeated to fill the piece, so that the data compresses to the requested ratio.
type values struct {
	pool []byte
	size int
	at   int
}

func newValues(s *settings) *values {
	source := random(s.seed)
	randomBytes := min(max(int(piece*s.compressionRatio), 1), piece)
	pool := make([]byte, (max(poolBytes, s.valueSize)+piece-1)/piece*piece)
	for i := range pool {
		if i%piece < randomBytes {
			pool[i] = ' ' + byte(source.below(95))
		} else {
			pool[i] = pool[i-randomBytes]
		}
	}
	return &values{pool: pool, size: s.valueSize}
}

func (v *values) next() []byte {
	if v.at+v.size > len(v.pool) {
		v.at = 0
	}
	value := v.pool[v.at : v.at+v.size]
	v.at += v.size
	return value
}
