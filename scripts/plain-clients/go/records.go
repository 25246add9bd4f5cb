// The keys and values, which README.md describes.

package main

import (
	"encoding/binary"
	"math/rand/v2"
)

const (
	keyBytes   = 16
	valueBytes = 400
	valueCount = 16384
	pieceBytes = 100
	poolBytes  = (4<<20 + pieceBytes - 1) / pieceBytes * pieceBytes
)

// writeKey permutes the record's number with a Feistel network on two halves of 20 bits.
func writeKey(key []byte, record uint64) {
	const halfBits, halfMask = 20, 1<<20 - 1
	left, right := uint32(record>>halfBits), uint32(record&halfMask)
	for _, roundKey := range [...]uint32{0x9e3779b9, 0x7f4a7c15, 0x85ebca6b, 0x2c1b3c6d} {
		mixed := (right ^ roundKey) * 0x2c1b3c6d
		mixed = (mixed ^ mixed>>15) * 0x297a2d39
		left, right = right, left^(mixed^mixed>>13)&halfMask
	}
	binary.BigEndian.PutUint64(key, uint64(left)<<halfBits|uint64(right))
	copy(key[8:], "00000000")
}

// createValues cuts values from a pool of pieces, each of which has the same printable half twice.
func createValues(random *rand.Rand) [][]byte {
	pool := make([]byte, poolBytes)
	for i := range pool {
		if i%pieceBytes < pieceBytes/2 {
			pool[i] = byte(' ' + random.IntN(95))
		} else {
			pool[i] = pool[i-pieceBytes/2]
		}
	}
	values := make([][]byte, valueCount)
	for i := range values {
		values[i] = pool[random.IntN(poolBytes-valueBytes+1):][:valueBytes]
	}
	return values
}
