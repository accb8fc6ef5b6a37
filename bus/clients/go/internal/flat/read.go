// Package flat converts between FlatBuffers and the generated structs, whose fields have the tag `fb:"ID"` or `fb:"ID,FORM"`.
// Maps are vectors of tables with a key and a value. Times are unix seconds, or microseconds with the form "microtime".
// The form "json" is a string that holds JSON.
package flat

import (
	"bytes"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"sync"
	"time"

	flatbuffers "github.com/google/flatbuffers/go"
)

type offset = flatbuffers.UOffsetT

type field struct {
	index, id int
	form      string
}

var (
	timeType = reflect.TypeFor[time.Time]()
	layouts  sync.Map // reflect.Type → []field
)

func layout(t reflect.Type) []field {
	if known, ok := layouts.Load(t); ok {
		return known.([]field)
	}
	var fields []field
	for i := range t.NumField() {
		number, form, _ := strings.Cut(t.Field(i).Tag.Get("fb"), ",")
		if id, err := strconv.Atoi(number); err == nil {
			fields = append(fields, field{i, id, form})
		}
	}
	layouts.Store(t, fields)
	return fields
}

// width returns the size of a value in a table or vector: a scalar, or the offset of anything else.
func width(t reflect.Type) int {
	switch {
	case t == timeType:
		return 8
	case t.Kind() <= reflect.Float64:
		return int(t.Size())
	}
	return flatbuffers.SizeUOffsetT
}

// Unmarshal fills the struct that target points to. It skips unknown fields. The result doesn't share memory with data.
func Unmarshal(data []byte, target any) (err error) {
	defer func() {
		// The FlatBuffers runtime has no verifier: a bad offset fails a bounds check.
		if failure := recover(); failure != nil {
			err = fmt.Errorf("malformed %T: %v", target, failure)
		}
	}()
	read(flatbuffers.Table{Bytes: data[:len(data):len(data)]}, reflect.ValueOf(target).Elem(), "")
	return nil
}

// read sets v to the value at t.Pos.
func read(t flatbuffers.Table, v reflect.Value, form string) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		read(t, v.Elem(), form)
	case reflect.Bool:
		v.SetBool(t.GetBool(t.Pos))
	case reflect.Int32:
		v.SetInt(int64(t.GetInt32(t.Pos)))
	case reflect.Int64:
		v.SetInt(t.GetInt64(t.Pos))
	case reflect.Uint8:
		v.SetUint(uint64(t.GetUint8(t.Pos)))
	case reflect.Uint16:
		v.SetUint(uint64(t.GetUint16(t.Pos)))
	case reflect.Uint32:
		v.SetUint(uint64(t.GetUint32(t.Pos)))
	case reflect.Uint64:
		v.SetUint(t.GetUint64(t.Pos))
	case reflect.Float64:
		v.SetFloat(t.GetFloat64(t.Pos))
	case reflect.String:
		v.SetString(string(readBytes(t)))
	case reflect.Slice, reflect.Map:
		readVector(t, v, form)
	case reflect.Struct:
		if v.Type() != timeType {
			for _, f := range layout(v.Type()) {
				readField(t, f.id, v.Field(f.index), f.form)
			}
		} else if form == "microtime" {
			v.Set(reflect.ValueOf(time.UnixMicro(t.GetInt64(t.Pos)).UTC()))
		} else {
			v.Set(reflect.ValueOf(time.Unix(t.GetInt64(t.Pos), 0).UTC()))
		}
	}
}

// readField sets v to a field of the table whose offset is at t.Pos, if the field is present.
func readField(t flatbuffers.Table, id int, v reflect.Value, form string) {
	t.Pos = t.Indirect(t.Pos)
	if at := t.Offset(flatbuffers.VOffsetT(4 + 2*id)); at != 0 {
		t.Pos += offset(at)
		read(t, v, form)
	}
}

// readBytes returns the string or bytes at t.Pos. For a bad offset, ByteVector returns nil, which would be read as an empty value.
func readBytes(t flatbuffers.Table) []byte {
	data := t.ByteVector(t.Pos)
	if data == nil {
		panic("a string ends after the message")
	}
	return data
}

func readVector(t flatbuffers.Table, v reflect.Value, form string) {
	item := v.Type().Elem()
	if v.Kind() == reflect.Slice && item.Kind() == reflect.Uint8 {
		v.SetBytes(bytes.Clone(readBytes(t)))
		return
	}
	t.Pos = t.Indirect(t.Pos)
	n := int(t.GetUint32(t.Pos))
	if n > len(t.Bytes) {
		panic("a vector is longer than the message")
	}
	t.Pos += flatbuffers.SizeUOffsetT
	if v.Kind() == reflect.Slice {
		v.Set(reflect.MakeSlice(v.Type(), n, n))
		for i := range n {
			read(t, v.Index(i), form)
			t.Pos += offset(width(item))
		}
		return
	}
	v.Set(reflect.MakeMapWithSize(v.Type(), n))
	for range n {
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(item).Elem()
		readField(t, 0, key, "")
		readField(t, 1, value, form)
		v.SetMapIndex(key, value)
		t.Pos += flatbuffers.SizeUOffsetT
	}
}
