// The stored form: preorder. A node is one byte (step kind, member?, children?), a varint length
// and the step's text without its prefix; kEnd follows the last child. The root has no node.
#include <algorithm>
#include <array>

#include "schemas/lib/base/json_appender.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/patch/fieldset.h"

namespace kubus::patch {
namespace {

constexpr std::array<char, 4> kKinds = {'f', 'k', 'v', 'i'};
constexpr uint8_t kMember = 0x04;
constexpr uint8_t kChildren = 0x08;
constexpr uint8_t kEnd = 0x80;
constexpr int kMaxCompactDepth = 128;

uint8_t kind_code(char c) {
  for (uint8_t i = 0; i < kKinds.size(); ++i) {
    if (kKinds[i] == c) return i;
  }
  return 0;
}

void put_varint(size_t n, Buffer* out) {
  for (; n >= 0x80; n >>= 7) out->push_back(static_cast<uint8_t>(n | 0x80));
  out->push_back(static_cast<uint8_t>(n));
}

void put_node(uint8_t head, std::string_view text, Buffer* out) {
  out->push_back(head);
  put_varint(text.size(), out);
  out->resize(out->size() + text.size());
  std::ranges::copy(as_bytes(text), out->end() - std::ssize(text));
}

uint8_t flags_of(const FieldSet& set) {
  return static_cast<uint8_t>((set.member ? kMember : 0) | (set.steps.empty() ? 0 : kChildren));
}

void put_step(std::string_view step, const FieldSet& child, Buffer* out) {
  put_node(kind_code(step.front()) | flags_of(child), step.substr(2), out);
  if (!child.steps.empty()) child.to_compact(out);
}

// Reads the form strictly: steps in order, each once, none empty.
class Reader {
 public:
  explicit Reader(ByteView bytes) : bytes_(bytes) {}

  // `into` null: only verifies.
  bool children(FieldSet* into, int depth, bool* any) {
    if (depth > kMaxCompactDepth) return false;
    char last_kind = 0;
    std::string_view last;
    for (*any = false;; *any = true) {
      if (at_ >= bytes_.size()) return false;
      uint8_t head = bytes_[at_++];
      if (head == kEnd) return true;
      if ((head & ~(0x03 | kMember | kChildren)) != 0) return false;
      size_t length = 0;
      if (!varint(&length) || length > bytes_.size() - at_) return false;
      char kind = kKinds[head & 0x03];
      std::string_view text = as_text(bytes_.subspan(at_, length));
      at_ += length;
      bool follows = kind > last_kind || (kind == last_kind && text > last);
      if (*any && !follows) return false;
      last_kind = kind;
      last = text;
      if (!child(head, text, into, depth)) return false;
    }
  }
  bool done() const { return at_ == bytes_.size(); }

 private:
  bool varint(size_t* n) {
    *n = 0;
    for (int shift = 0; shift < 35; shift += 7) {
      if (at_ >= bytes_.size()) return false;
      uint8_t b = bytes_[at_++];
      *n |= static_cast<size_t>(b & 0x7f) << shift;
      if ((b & 0x80) == 0) return true;
    }
    return false;
  }

  bool child(uint8_t head, std::string_view text, FieldSet* into, int depth) {
    FieldSet* node = nullptr;
    if (into != nullptr) {
      std::string step = {kKinds[head & 0x03], ':'};
      step.append(text);
      node = &into->steps.emplace_hint(into->steps.end(), std::move(step), FieldSet())->second;
      node->member = (head & kMember) != 0;
    }
    if ((head & kChildren) == 0) return (head & kMember) != 0;
    bool any = false;
    return children(node, depth + 1, &any) && any;
  }

  ByteView bytes_;
  size_t at_ = 0;
};

bool read(ByteView bytes, FieldSet* into) {
  Reader reader(bytes);
  bool any = false;
  return reader.children(into, 0, &any) && reader.done();
}

// A write meets the same forms in several stages, and the objects of a workload share theirs. So
// each thread keeps recent small forms that were sound, and compares bytes instead of parsing them.
struct SoundForm {
  std::string compact;
  std::string fields_v1;  // empty until it is needed
};
constexpr size_t kSoundForms = 61, kMaxSoundFormBytes = 2048;

// Returns null if the form is large or malformed. The result is valid until the next call.
SoundForm* remembered_form(ByteView compact) {
  thread_local std::vector<SoundForm> recent(kSoundForms);
  if (compact.empty() || compact.size() > kMaxSoundFormBytes) return nullptr;
  SoundForm& form = recent[compact.size() % kSoundForms];
  if (form.compact == as_text(compact)) return &form;
  if (!read(compact, nullptr)) return nullptr;
  form.compact = as_text(compact);
  form.fields_v1.clear();
  return &form;
}

bool is_sound(ByteView compact) {
  return remembered_form(compact) != nullptr || read(compact, nullptr);
}

// Reads the length and text of a node in a sound form.
std::string_view next_text(const uint8_t** at) {
  size_t length = 0;
  for (int shift = 0;; shift += 7) {
    uint8_t b = *(*at)++;
    length |= static_cast<size_t>(b & 0x7f) << shift;
    if ((b & 0x80) == 0) break;
  }
  std::string_view text(reinterpret_cast<const char*>(*at), length);
  *at += length;
  return text;
}

// Compares a step of a set with a node.
int compare_step(std::string_view step, uint8_t head, std::string_view text) {
  if (char kind = kKinds[head & 0x03]; step.front() != kind) return step.front() - kind;
  return step.substr(2).compare(text);
}

// Moves past one level of a sound form.
void skip_children(const uint8_t** at) {
  for (uint8_t head = *(*at)++; head != kEnd; head = *(*at)++) {
    next_text(at);
    if ((head & kChildren) != 0) skip_children(at);
  }
}

// Appends the union of one level of a sound form and `set`, and moves past the level.
void put_union(const uint8_t** at, const FieldSet& set, Buffer* out) {
  auto next = set.steps.begin(), end = set.steps.end();
  while (**at != kEnd) {
    const uint8_t* node = (*at)++;
    std::string_view text = next_text(at);
    bool has_children = (*node & kChildren) != 0;
    for (; next != end && compare_step(next->first, *node, text) < 0; ++next)
      put_step(next->first, next->second, out);
    if (next == end || compare_step(next->first, *node, text) != 0) {
      if (has_children) skip_children(at);
      out->insert(out->end(), node, *at);
      continue;
    }
    const FieldSet& same = (next++)->second;
    put_node(*node | flags_of(same), text, out);
    if (has_children) {
      put_union(at, same, out);
    } else if (!same.steps.empty()) {
      same.to_compact(out);
    }
  }
  for (; next != end; ++next) put_step(next->first, next->second, out);
  out->push_back(*(*at)++);
}

// Writes a sound form as FieldsV1.
class FieldsWriter {
 public:
  FieldsWriter(ByteView bytes, std::string* out) : at_(bytes.data()), out_(out) {}

  // `member`: the parent itself is in the set.
  void children(bool member) {
    out_ += '{';
    if (member) out_ += "\".\":{}";
    for (bool first = !member; *at_ != kEnd; first = false) {
      if (!first) out_ += ',';
      uint8_t head = *at_++;
      out_ += '"';
      out_ += kKinds[head & 0x03];
      out_ += ':';
      out_.append_escaped(next_text(&at_));
      out_ += "\":";
      if ((head & kChildren) != 0) {
        children((head & kMember) != 0);
      } else {
        out_ += "{}";
      }
    }
    ++at_;
    out_ += '}';
  }

 private:
  const uint8_t* at_;
  JsonAppender out_;
};

// Walks a sound form in parallel with a set; both have the same order of steps.
bool level_meets(const uint8_t** at, const FieldSet& set) {
  auto next = set.steps.begin(), end = set.steps.end();
  for (uint8_t head = *(*at)++; head != kEnd; head = *(*at)++) {
    std::string_view text = next_text(at);
    auto earlier = [&](const auto& step) { return compare_step(step.first, head, text) < 0; };
    next = std::partition_point(next, end, earlier);
    if (next != end && compare_step(next->first, head, text) == 0) {
      if (next->second.member && (head & kMember) != 0) return true;
      if ((head & kChildren) != 0 && level_meets(at, next->second)) return true;
    } else if ((head & kChildren) != 0) {
      skip_children(at);
    }
  }
  return false;
}

// FieldsV1 never begins with it.
constexpr char kOpaque = '\0';

}  // namespace

void FieldSet::to_compact(Buffer* out) const {
  for (const auto& [step, child] : steps) put_step(step, child, out);
  out->push_back(kEnd);
}

std::optional<Buffer> FieldSet::united_with_compact(ByteView compact) const {
  constexpr size_t kTypicalGrowth = 512;
  Buffer out;
  out.reserve(compact.size() + kTypicalGrowth);
  const uint8_t* at = compact.data();
  put_union(&at, *this, &out);
  if (!is_sound(out)) return std::nullopt;
  return out;
}

Result<FieldSet> FieldSet::from_compact(ByteView bytes) {
  FieldSet set;
  if (!read(bytes, &set)) return Error(Code::kBadRequest, "malformed compact field set");
  return set;
}

bool FieldSet::compact_to_json(ByteView compact, std::string* out) {
  if (SoundForm* form = remembered_form(compact)) {
    if (form->fields_v1.empty()) FieldsWriter(compact, &form->fields_v1).children(false);
    *out += form->fields_v1;
    return true;
  }
  if (!read(compact, nullptr)) return false;
  FieldsWriter(compact, out).children(false);
  return true;
}

bool FieldSet::meet(ByteView compact, const FieldSet& other) {
  const uint8_t* at = compact.data();
  return level_meets(&at, other);
}

bool FieldSet::nothing_in(ByteView compact) {
  return compact.front() == kEnd;
}

json::string FieldSet::opaque(ByteView compact, json::storage_ptr sp) {
  static constexpr uint8_t kNothing[] = {kEnd};
  if (!is_sound(compact)) compact = kNothing;
  json::string out(std::move(sp));
  out.reserve(1 + compact.size());
  out.push_back(kOpaque);
  out.append(json::string_view(as_text(compact).data(), compact.size()));
  return out;
}

std::optional<ByteView> FieldSet::compact_in(const json::value& fields) {
  const json::string* text = fields.if_string();
  if (text == nullptr || text->empty() || text->front() != kOpaque) return std::nullopt;
  ByteView compact = as_bytes(std::string_view(text->data(), text->size())).subspan(1);
  return is_sound(compact) ? std::optional(compact) : std::nullopt;
}

}  // namespace kubus::patch
