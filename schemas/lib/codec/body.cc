// The library's builder writes bodies. Its verifier neither bounds the work of readers nor checks
// text or the order of keys, so verifying and reading are done here.
#include "schemas/lib/codec/body.h"

#include <flatbuffers/flexbuffers.h>

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstring>

#include "schemas/lib/codec/limits.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::codec {
namespace {

namespace json = boost::json;
namespace flex = flexbuffers;

bool is_beside_body(std::string_view key) {
  return key == "metadata" || key == "apiVersion" || key == "kind";
}

template <class T>
T read_unaligned(const uint8_t* at) {
  T out;
  std::memcpy(&out, at, sizeof out);
  return flatbuffers::EndianScalar(out);
}

uint64_t read_unsigned(const uint8_t* at, size_t width) {
  if (width == 1) return *at;
  if (width == 2) return read_unaligned<uint16_t>(at);
  return width == 4 ? read_unaligned<uint32_t>(at) : read_unaligned<uint64_t>(at);
}

template <class T>
std::string_view number_text(T n, std::array<char, 32>* text) {
  return {text->data(), std::to_chars(text->data(), text->data() + text->size(), n).ptr};
}

class BodyEncoder {
 public:
  explicit BodyEncoder(flex::Builder* out) : out_(*out) {}

  Status run(const json::object& object) {
    if (map(object, 1)) return {};
    std::string_view path = start_of(path_);
    return Error(Code::kBadRequest, std::string(path.substr(1)).append(": ").append(wrong_));
  }

 private:
  bool value(const json::value& v, size_t depth) {
    if (v.is_structured() && depth >= kMaxNesting) return refuse(too_deep());
    if (v.is_object()) return map(v.get_object(), depth + 1);
    if (v.is_array()) return list(v.get_array(), depth + 1);
    if (v.is_string()) {
      out_.String(v.get_string().c_str(), v.get_string().size());
    } else if (v.is_bool()) {
      out_.Bool(v.get_bool());
    } else if (v.is_null()) {
      out_.Null();
    } else {
      return number(v);
    }
    return true;
  }

  // As in Kubernetes, a number is an int64 if it can be one, and otherwise a double.
  bool number(const json::value& v) {
    boost::system::error_code no_integer;
    bool below_limit = !v.is_double() || std::fabs(v.get_double()) < 0x1p63;
    int64_t n = below_limit ? v.to_number<int64_t>(no_integer) : 0;
    if (below_limit && !no_integer) return out_.Int(n), true;
    auto real = v.to_number<double>();
    if (!std::isfinite(real)) return refuse("expected a number that fits");
    return out_.Double(real), true;
  }

  bool list(const json::array& items, size_t depth) {
    size_t start = out_.StartVector();
    for (size_t i = 0; i < items.size(); ++i) {
      if (value(items[i], depth)) continue;
      path_.insert(0, std::string("[").append(std::to_string(i)).append("]"));
      return false;
    }
    out_.EndVector(start, false, false);
    return true;
  }

  // The builder sorts the keys, but leaves their texts and values where they were written.
  bool map(const json::object& object, size_t depth) {
    size_t first = sorted_.size();
    for (const auto& member : object) {
      if (depth > 1 || !is_beside_body(member.key())) sorted_.push_back(&member);
    }
    size_t end = sorted_.size(), start = out_.StartMap();
    std::sort(sorted_.begin() + static_cast<ptrdiff_t>(first), sorted_.end(),
              [](const auto* a, const auto* b) { return a->key() < b->key(); });
    for (size_t i = first; i < end; ++i) {
      const json::key_value_pair& member = *sorted_[i];
      size_t length = std::strlen(member.key_c_str());
      out_.Key(member.key_c_str(), length);
      if (length == member.key().size() ? value(member.value(), depth)
                                        : refuse("a key must not contain the character NUL"))
        continue;
      path_.insert(0, std::string(".").append(member.key_c_str()));
      return false;
    }
    sorted_.resize(first);
    out_.EndMap(start);
    return true;
  }

  bool refuse(std::string why) {
    wrong_ = std::move(why);
    return false;
  }

  flex::Builder& out_;
  std::vector<const json::key_value_pair*> sorted_;  // the members of all open maps
  std::string path_, wrong_;
};

}  // namespace

class BodyChecker {
 public:
  explicit BodyChecker(ByteView body)
      : body_(body), values_left_(body.size() / 2), text_left_(body.size() * kTextSharing) {}

  bool run() {
    if (body_.size() < 3 || !is_width(body_.back()) || body_.size() < body_.back() + 2u)
      return false;
    BodyValue root = BodyValue::root(body_);
    if (!root.is_object() || !value(root, 0)) return false;
    return !root.at("metadata") && !root.at("apiVersion") && !root.at("kind");
  }

 private:
  // Other builders write equal keys and strings only once.
  static constexpr size_t kTextSharing = 16;

  static bool is_width(uint64_t n) { return n <= 8 && std::has_single_bit(n); }
  static bool spend(size_t* left, size_t n) { return n <= *left && (*left -= n, true); }
  size_t before(const uint8_t* p) const { return static_cast<size_t>(p - body_.data()); }
  size_t after(const uint8_t* p) const { return body_.size() - before(p); }

  // Returns what a slot points to if `prefix` bytes lie before it, or null.
  const uint8_t* follow(const uint8_t* slot, size_t width, size_t prefix) const {
    uint64_t distance = read_unsigned(slot, width);
    return distance <= before(slot) && before(slot) - distance >= prefix ? slot - distance
                                                                         : nullptr;
  }

  bool value(const BodyValue& v, size_t depth) {
    switch (v.type()) {
      case flex::FBT_NULL:
      case flex::FBT_BOOL:
      case flex::FBT_INT:
        return true;
      case flex::FBT_UINT:
        return v.integer() >= 0;
      case flex::FBT_FLOAT:
        return v.slot_width_ >= sizeof(float) && std::isfinite(v.real());
      case flex::FBT_STRING:
        return follow(v.slot_, v.slot_width_, v.width()) != nullptr &&
               v.size() < after(v.content()) && text(v.string());
      case flex::FBT_VECTOR:
        return elements(v, 1, depth + 1);
      case flex::FBT_MAP:
        return elements(v, 3, depth + 1) && keys(v);
      default:
        return false;
    }
  }

  bool text(std::string_view s) { return spend(&text_left_, s.size()) && valid_utf8(s); }

  // Each element has a slot, and a byte for its type behind all slots.
  bool elements(const BodyValue& v, size_t prefixes, size_t depth) {
    if (depth > kMaxNesting || follow(v.slot_, v.slot_width_, prefixes * v.width()) == nullptr)
      return false;
    size_t size = v.size();
    if (size > after(v.content()) / (v.width() + 1u) || !spend(&values_left_, size)) return false;
    for (size_t i = 0; i < size; ++i) {
      if (!value(v.element(i), depth)) return false;
    }
    return true;
  }

  bool keys(const BodyValue& map) {
    size_t own = map.width(), size = map.size();
    uint64_t width = read_unsigned(map.content() - 2 * own, own);
    const uint8_t* slots = is_width(width) ? follow(map.content() - 3 * own, own, width) : nullptr;
    if (slots == nullptr || read_unsigned(slots - width, width) != size ||
        size > after(slots) / width)
      return false;
    std::string_view last;
    for (size_t i = 0; i < size; ++i) {
      const uint8_t* key = follow(slots + i * width, width, 0);
      if (key == nullptr || std::memchr(key, 0, after(key)) == nullptr) return false;
      std::string_view next = map.key(i);
      if (!text(next) || (i > 0 && next <= last)) return false;
      last = next;
    }
    return true;
  }

  ByteView body_;
  size_t values_left_, text_left_;
};

Result<ByteView> encode_body(const json::object& object) {
  // Without shared keys the size of a body is near that of its JSON, for which limits are meant.
  static thread_local flex::Builder builder(4096, flex::BUILDER_FLAG_NONE);
  builder.Clear();
  if (Status s = BodyEncoder(&builder).run(object); !s) return s.error();
  builder.Finish();
  return ByteView(builder.GetBuffer());
}

bool verify_body(ByteView body) {
  return BodyChecker(body).run();
}

std::optional<BodyValue> BodyValue::of(const schema::TypeInfo& layout,
                                       const flatbuffers::Table& table) {
  if (layout.body == 0) return std::nullopt;
  const auto* body = table.GetPointer<const flatbuffers::Vector<uint8_t>*>(layout.body);
  if (body == nullptr) return std::nullopt;
  return root({body->data(), body->size()});
}

BodyValue BodyValue::root(ByteView body) {
  const uint8_t* type = body.data() + body.size() - 2;
  return {type - body.back(), body.back(), *type};
}

bool BodyValue::is_object() const {
  return type() == flex::FBT_MAP;
}

int64_t BodyValue::integer() const {
  uint64_t bits = read_unsigned(slot_, slot_width_);
  int unused = type() == flex::FBT_INT ? 64 - 8 * slot_width_ : 0;
  return static_cast<int64_t>(bits << unused) >> unused;
}

double BodyValue::real() const {
  return slot_width_ == sizeof(float) ? read_unaligned<float>(slot_)
                                      : read_unaligned<double>(slot_);
}

const uint8_t* BodyValue::content() const {
  return slot_ - read_unsigned(slot_, slot_width_);
}

size_t BodyValue::size() const {
  return read_unsigned(content() - width(), width());
}

std::string_view BodyValue::string() const {
  return as_text(ByteView(content(), size()));
}

BodyValue BodyValue::element(size_t i) const {
  return {content() + i * width(), width(), content()[size() * width() + i]};
}

std::string_view BodyValue::key(size_t i) const {
  size_t own = width();
  const uint8_t* link = content() - 3 * own;
  size_t key_width = read_unsigned(link + own, own);
  const uint8_t* slot = link - read_unsigned(link, own) + i * key_width;
  return reinterpret_cast<const char*>(slot - read_unsigned(slot, key_width));
}

std::optional<BodyValue> BodyValue::at(std::string_view path) const {
  if (!is_object()) return std::nullopt;
  std::string_view wanted = path.substr(0, path.find('.'));
  size_t low = 0, high = size();
  while (low < high) {
    size_t middle = (low + high) / 2;
    if (key(middle) < wanted) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  if (low == size() || key(low) != wanted) return std::nullopt;
  return wanted.size() == path.size() ? element(low)
                                      : element(low).at(path.substr(wanted.size() + 1));
}

std::optional<std::string> BodyValue::text() const {
  if (type() == flex::FBT_STRING) return std::string(string());
  if (type() == flex::FBT_BOOL) return integer() != 0 ? "true" : "false";
  if (type() == flex::FBT_INT || type() == flex::FBT_UINT) return std::to_string(integer());
  return std::nullopt;
}

json::value BodyValue::to_value(const json::storage_ptr& sp) const {
  json::value out(sp);
  switch (type()) {
    case flex::FBT_BOOL:
      out = integer() != 0;
      break;
    case flex::FBT_INT:
    case flex::FBT_UINT:
      out = integer();
      break;
    case flex::FBT_FLOAT:
      out = real();
      break;
    case flex::FBT_STRING:
      out.emplace_string() = string();
      break;
    case flex::FBT_VECTOR:
      out.emplace_array().reserve(size());
      for (size_t i = 0; i < size(); ++i) out.get_array().push_back(element(i).to_value(sp));
      break;
    case flex::FBT_MAP:
      add_members(&out.emplace_object());
      break;
    default:
      break;
  }
  return out;
}

void BodyValue::add_members(json::object* out) const {
  out->reserve(out->size() + size());
  for (size_t i = 0; i < size(); ++i) out->emplace(key(i), element(i).to_value(out->storage()));
}

void BodyValue::to_json(JsonAppender* out) const {
  std::array<char, 32> digits{};
  switch (type()) {
    case flex::FBT_BOOL:
      return *out += integer() != 0 ? "true" : "false";
    case flex::FBT_INT:
    case flex::FBT_UINT:
      return *out += number_text(integer(), &digits);
    case flex::FBT_FLOAT:
      return *out += number_text(real(), &digits);
    case flex::FBT_STRING:
      *out += '"';
      out->append_escaped(string());
      return *out += '"';
    case flex::FBT_VECTOR:
      *out += '[';
      for (size_t i = 0; i < size(); ++i) {
        if (i > 0) *out += ',';
        element(i).to_json(out);
      }
      return *out += ']';
    case flex::FBT_MAP:
      *out += '{';
      append_members(out, true);
      return *out += '}';
    default:
      return *out += "null";
  }
}

void BodyValue::append_members(JsonAppender* out, bool first) const {
  for (size_t i = 0; i < size(); ++i) {
    *out += i == 0 && first ? "\"" : ",\"";
    out->append_escaped(key(i));
    *out += "\":";
    element(i).to_json(out);
  }
}

}  // namespace kubus::codec
