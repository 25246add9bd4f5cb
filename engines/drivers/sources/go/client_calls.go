// The calls that make up one operation of a client in clients.go.

package main

import (
	"bytes"
	"encoding/binary"
	"math"
	"unsafe"
)

// The sizes of `rb_write` and `key_ticket`, and KEY_RETURNED.
const writeBytes, ticketBytes, keyReturned = 12, 8, 0

func (op *clientOperation) hasManyKeys() bool {
	action := op.tag & actionMask
	return action == actionBatch || action == actionGet && op.tag&flagExtended != 0
}

// selectTicket makes one of the operation's tickets its own. It returns false after the last.
func (c *poolClient) selectTicket(index int) bool {
	op := &c.op
	if op.tag&flagExtended == 0 || !op.hasManyKeys() {
		return index == 0
	}
	offset := writeBytes*int(op.argument) + ticketBytes*index
	if offset >= int(op.keyBytes) {
		return false
	}
	selected := c.getRequest()[offset:]
	op.slot = binary.NativeEndian.Uint32(selected)
	op.ticket = binary.NativeEndian.Uint32(selected[4:])
	return true
}

func (c *poolClient) callDriver() float64 {
	switch c.op.tag & actionMask {
	case actionGet:
		if c.op.tag&flagExtended != 0 {
			return c.getRecords()
		}
		return c.getRecord()
	case actionPut, actionBatch:
		return c.writeRecord(float64(c.op.valueBytes))
	case actionDelete:
		return c.writeRecord(-1)
	case actionScan:
		return c.scanRecords()
	case actionContinueScan:
		return c.continueScan()
	case actionMerge:
		return c.mergeRecord()
	}
	c.buffer[c.op.valueBytes] = 0
	return statusLimit
}

func (c *poolClient) getRecord() float64 {
	length := rb_get(c.session, float64(c.op.keyBytes), 0)
	if length >= 0 {
		c.result.readBytes = int32(c.op.keyBytes) + int32(length)
	}
	return length
}

// getRecords makes a multi-get. An engine in Go has no rb_get_many.
func (c *poolClient) getRecords() float64 {
	snapshot := 0.0
	if c.pool.hasSnapshots != 0 {
		if snapshot = rb_snapshot(c.session); snapshot < 0 {
			return snapshot
		}
	}
	status := c.getEach(snapshot)
	if snapshot > 0 {
		c.endReader(rb_release, snapshot, status)
	}
	if status == 0 && c.result.rows == 0 {
		return Absent
	}
	return status
}

func (c *poolClient) getEach(snapshot float64) float64 {
	r, request := c.result, c.getRequest()
	offsets := unsafe.Slice((*[3]uint32)(unsafe.Pointer(&request[0])), c.op.argument)
	keys := request[c.op.keyBytes:]
	isReturning, total := r.tag&flagDetails != 0, 0
	for _, at := range offsets {
		keyBytes := copy(c.buffer, keys[at[0]:at[1]])
		length := rb_get(c.session, float64(keyBytes), snapshot)
		if length < Absent {
			return length
		}
		if length >= 0 {
			r.rows++
			total += keyBytes + int(length)
		}
		if isReturning && at[2] == keyReturned {
			isReturning = c.returnValue(int32(length))
		}
	}
	r.readBytes = int32(min(total, math.MaxInt32))
	return 0
}

// returnValue appends the value in the buffer to the response, and reports whether it has fitted.
func (c *poolClient) returnValue(length int32) bool {
	r, value := c.result, c.buffer[:max(length, 0)]
	response := c.getDetailBytes(alignTo8(r.keyBytes+r.valueBytes), c.pool.responseBytes)
	into := response[r.responseBytes:]
	if 4+len(value) > len(into) {
		return false
	}
	binary.NativeEndian.PutUint32(into, uint32(length))
	r.responseBytes += uint32(4 + copy(into[4:], value))
	return true
}

func (c *poolClient) writeRecord(valueBytes float64) float64 {
	op, sync := &c.op, float64(c.pool.isSynced)
	if c.pool.isSerial != 0 {
		serialWrites <- struct{}{}
		defer func() { <-serialWrites }()
	}
	if op.tag&actionMask != actionBatch {
		c.result.writtenBytes = int32(op.keyBytes) + int32(max(valueBytes, 0))
		return rb_put(c.session, float64(op.keyBytes), valueBytes, sync)
	}
	c.result.writtenBytes = int32(op.valueBytes)
	offsets := unsafe.Pointer(unsafe.SliceData(c.getRequest()))
	data := (*byte)(unsafe.Add(offsets, op.keyBytes))
	return rb_batch(c.session, data, (*uint32)(offsets), float64(op.argument), sync)
}

// readRecords returns the result of the last rb_next.
func (c *poolClient) readRecords(cursor float64, isFirst bool) float64 {
	r := c.result
	getOffset := func(i int) uint32 { return binary.NativeEndian.Uint32(c.buffer[4*i:]) }
	count, total := 0.0, 0
	for left := c.op.argument; left > 0; left -= int32(count) {
		if count = rb_next(c.session, cursor, float64(min(left, chunkRecords))); count <= 0 {
			break
		}
		last := 2 * (int(count) - 1)
		if r.tag&flagDetails != 0 && !isFirst {
			c.keepResponse(c.buffer[getOffset(last):getOffset(last+1)])
		} else if r.tag&flagDetails != 0 && r.rows == 0 {
			c.keepResponse(c.buffer[:getOffset(last+2)])
			r.chunkRows = uint32(count)
		}
		r.rows += uint32(count)
		total += int(getOffset(last+2) - getOffset(0))
	}
	r.readBytes = int32(min(total, math.MaxInt32))
	return count
}

// endReader keeps the message of an error, which rb_end or rb_release may overwrite.
func (c *poolClient) endReader(end func(session, handle float64) float64, handle, status float64) {
	if status < 0 {
		message := bytes.Clone(c.buffer[:messageBytes])
		defer copy(c.buffer, message)
	}
	end(c.session, handle)
}

func (c *poolClient) endCursor(cursor, status float64) { c.endReader(rb_end, cursor, status) }

func (c *poolClient) scanRecords() float64 {
	op, upperBytes, flags := &c.op, -1.0, 0.0
	if op.tag&flagExtended != 0 {
		if op.valueBytes > 1 {
			upperBytes = float64(op.valueBytes - 1)
		}
		flags = float64(c.buffer[op.keyBytes+op.valueBytes-1])
	}
	cursor := rb_seek(c.session, float64(op.keyBytes), upperBytes, flags, 0)
	if cursor < 0 {
		return cursor
	}
	status := c.readRecords(cursor, true)
	c.endCursor(cursor, status)
	return status
}

func (c *poolClient) continueScan() float64 {
	isFirst, status := !c.hasScanBegun, 0.0
	if isFirst {
		status = rb_seek(c.session, 0, -1, float64(c.buffer[0]), 0)
		c.hasScanBegun, c.isScanOpen, c.scanCursor = true, status >= 0, status
	}
	if c.isScanOpen {
		if status = c.readRecords(c.scanCursor, isFirst); status > 0 {
			return status
		}
		c.endCursor(c.scanCursor, status)
		c.isScanOpen = false
	}
	c.pool.head.Or(headClosed)
	return status
}

func (c *poolClient) mergeRecord() float64 {
	length := c.getRecord()
	if length >= 0 && c.op.tag&flagDetails != 0 {
		c.keepResponse(c.buffer[:int(length)])
	}
	c.tick(1)
	c.result.middleNs = c.pool.readClock()
	if length >= Absent && c.op.argument < 0 {
		copy(c.buffer, c.getRequest())
		length = float64(c.op.valueBytes)
	} else if length >= 0 {
		length = c.replaceField(int(length))
	}
	if length < 0 {
		return length
	}
	return c.writeRecord(length)
}

// replaceField moves the record in the buffer behind its key, and returns its new length.
func (c *poolClient) replaceField(recordBytes int) float64 {
	p, request := c.pool, c.getRequest()
	key, value := request[:c.op.keyBytes], request[c.op.keyBytes:]
	field, count, lengthBytes := int(c.op.argument), int(p.fieldCount), int(p.lengthBytes)
	length := int(p.fieldBytes)
	start, end := field*length, count*length
	var word [4]byte
	if lengthBytes > 0 {
		if end = count * lengthBytes; recordBytes < end {
			return statusLayout
		}
		for i := range count {
			copy(word[:lengthBytes], c.buffer[i*lengthBytes:])
			each := int(binary.LittleEndian.Uint32(word[:]))
			if i == field {
				start, length = end, each
			}
			end += each
		}
	}
	if end != recordBytes {
		return statusLayout
	}
	record := c.buffer[len(key):]
	copy(record[start+len(value):], c.buffer[start+length:end])
	copy(record, c.buffer[:start])
	copy(record[start:], value)
	binary.LittleEndian.PutUint32(word[:], uint32(len(value)))
	copy(record[field*lengthBytes:], word[:lengthBytes])
	copy(c.buffer, key)
	return float64(end - length + len(value))
}
