package flat

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
)

// The types of FlexBuffers that JSON has.
const (
	flexNull   = 0
	flexInt    = 1
	flexUint   = 2
	flexFloat  = 3
	flexString = 5
	flexMap    = 9
	flexVector = 10
	flexBool   = 26
)

const maxFlexDepth = 1000

// ReadBody returns the fields in the body of a custom object, which is a FlexBuffer with a map.
func ReadBody(data []byte) (fields map[string]any, err error) {
	defer func() {
		if failure := recover(); failure != nil {
			err = fmt.Errorf("malformed body of a custom object: %v", failure)
		}
	}()
	end := len(data)
	width := int(data[end-1])
	return flex(data[:end:end]).value(end-2-width, width, data[end-2], 0).(map[string]any), nil
}

type flex []byte

func (f flex) unsigned(at, width int) uint64 {
	var word [8]byte
	copy(word[:], f[at:at+width])
	return binary.LittleEndian.Uint64(word[:])
}

func (f flex) follow(at, width int) int { return at - int(f.unsigned(at, width)) }

// value reads a slot. `packed` has the value's type, and the width of what the slot points to.
func (f flex) value(slot, slotWidth int, packed byte, depth int) any {
	bits := f.unsigned(slot, slotWidth)
	switch packed >> 2 {
	case flexNull:
		return nil
	case flexBool:
		return bits != 0
	case flexUint:
		return bits
	case flexInt:
		shift := 64 - 8*slotWidth
		return int64(bits) << shift >> shift
	case flexFloat:
		if slotWidth == 4 {
			return float64(math.Float32frombits(uint32(bits)))
		}
		return math.Float64frombits(bits)
	}
	at, width := f.follow(slot, slotWidth), 1<<(packed&3)
	size := int(f.unsigned(at-width, width))
	if packed>>2 == flexString {
		return string(f[at : at+size])
	}
	if depth > maxFlexDepth || (packed>>2 != flexVector && packed>>2 != flexMap) {
		panic("an unknown type, or too many levels")
	}
	items := []any{}
	for i, packed := range f[at+size*width:][:size] {
		items = append(items, f.value(at+i*width, width, packed, depth+1))
	}
	if packed>>2 == flexVector {
		return items
	}
	keys, keyWidth := f.follow(at-3*width, width), int(f.unsigned(at-2*width, width))
	fields := make(map[string]any, size)
	for i, item := range items {
		key, _, _ := bytes.Cut(f[f.follow(keys+i*keyWidth, keyWidth):], []byte{0})
		fields[string(key)] = item
	}
	return fields
}
