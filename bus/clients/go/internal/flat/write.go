package flat

import (
	"reflect"
	"slices"
	"strings"
	"time"

	flatbuffers "github.com/google/flatbuffers/go"
)

// Marshal encodes the struct that source points to. It leaves out fields with zero values, but not pointers to zero values.
func Marshal(source any) []byte {
	b := flatbuffers.NewBuilder(512)
	b.Finish(prepare(b, reflect.ValueOf(source).Elem(), "").at)
	return b.FinishedBytes()
}

// item is a value for a table or vector: a scalar, or the offset of what is already written.
type item struct {
	id     int
	scalar reflect.Value
	at     offset
}

// prepare writes what has to precede the table or vector that contains v.
func prepare(b *flatbuffers.Builder, v reflect.Value, form string) item {
	switch v.Kind() {
	case reflect.Pointer:
		return prepare(b, v.Elem(), form)
	case reflect.String:
		return item{at: b.CreateString(v.String())}
	case reflect.Slice:
		return item{at: writeSlice(b, v, form)}
	case reflect.Map:
		keys := v.MapKeys()
		slices.SortFunc(keys, func(x, y reflect.Value) int { return strings.Compare(x.String(), y.String()) })
		entries := make([]item, len(keys))
		for i, key := range keys {
			value := prepare(b, v.MapIndex(key), form)
			value.id = 1
			entries[i].at = writeTable(b, []item{prepare(b, key, ""), value})
		}
		return item{at: writeVector(b, entries, flatbuffers.SizeUOffsetT)}
	case reflect.Struct:
		if t, ok := v.Interface().(time.Time); ok && form == "microtime" {
			return item{scalar: reflect.ValueOf(t.UnixMicro())}
		} else if ok {
			return item{scalar: reflect.ValueOf(t.Unix())}
		}
		var fields []item
		for _, f := range layout(v.Type()) {
			if value := v.Field(f.index); !value.IsZero() {
				prepared := prepare(b, value, f.form)
				prepared.id = f.id
				fields = append(fields, prepared)
			}
		}
		return item{at: writeTable(b, fields)}
	}
	return item{scalar: v}
}

func writeSlice(b *flatbuffers.Builder, v reflect.Value, form string) offset {
	if v.Type().Elem().Kind() == reflect.Uint8 {
		if form == "json" {
			return b.CreateByteString(v.Bytes())
		}
		return b.CreateByteVector(v.Bytes())
	}
	items := make([]item, v.Len())
	for i := range items {
		items[i] = prepare(b, v.Index(i), form)
	}
	return writeVector(b, items, width(v.Type().Elem()))
}

func writeVector(b *flatbuffers.Builder, items []item, width int) offset {
	b.StartVector(width, len(items), width)
	for _, it := range slices.Backward(items) {
		it.prepend(b)
	}
	return b.EndVector(len(items))
}

// writeTable expects fields in order of their ids.
func writeTable(b *flatbuffers.Builder, fields []item) offset {
	slots := 0
	if len(fields) > 0 {
		slots = fields[len(fields)-1].id + 1
	}
	b.StartObject(slots)
	for _, f := range fields {
		f.prepend(b)
		b.Slot(f.id)
	}
	return b.EndObject()
}

func (it item) prepend(b *flatbuffers.Builder) {
	switch v := it.scalar; v.Kind() {
	case reflect.Bool:
		b.PrependBool(v.Bool())
	case reflect.Int32:
		b.PrependInt32(int32(v.Int()))
	case reflect.Int64:
		b.PrependInt64(v.Int())
	case reflect.Uint8:
		b.PrependUint8(uint8(v.Uint()))
	case reflect.Uint16:
		b.PrependUint16(uint16(v.Uint()))
	case reflect.Uint32:
		b.PrependUint32(uint32(v.Uint()))
	case reflect.Uint64:
		b.PrependUint64(v.Uint())
	case reflect.Float64:
		b.PrependFloat64(v.Float())
	default:
		b.PrependUOffsetT(it.at)
	}
}
