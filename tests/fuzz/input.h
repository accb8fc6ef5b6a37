// Helpers that parse the inputs of fuzz targets. Inputs are text wherever possible, so the corpus
// is readable. Binary ones are generated from text and then changed by "edits".
#pragma once

#include <cstdint>
#include <string_view>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/schema/custom_info.h"
#include "schemas/lib/schema/registry.h"

// Runs one input. Ends the process if a check fails; always returns 0.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

namespace kubus::fuzz {

class Input {
 public:
  Input(const uint8_t* data, size_t size) : rest_(as_text({data, size})) {}
  explicit Input(std::string_view text) : rest_(text) {}

  bool empty() const { return rest_.empty(); }
  std::string_view rest() const { return rest_; }
  // Returns 0 at the end.
  uint8_t byte() {
    if (rest_.empty()) return 0;
    auto out = static_cast<uint8_t>(rest_.front());
    rest_.remove_prefix(1);
    return out;
  }
  std::string_view take(size_t most) {
    std::string_view out = rest_.substr(0, most);
    rest_.remove_prefix(out.size());
    return out;
  }
  // Returns the text up to the delimiter, which is skipped, or everything if there is none.
  std::string_view until(char delimiter) {
    std::string_view out = rest_.substr(0, rest_.find(delimiter));
    rest_.remove_prefix(std::min(rest_.size(), out.size() + 1));
    return out;
  }
  std::string_view line() { return until('\n'); }
  std::string_view word() { return until(' '); }

 private:
  std::string_view rest_;
};

// Changes single bytes. An edit is an offset of two bytes, modulo the length, and a value to xor.
inline void edit(Buffer* bytes, std::string_view edits) {
  Input in(edits);
  while (!in.empty() && !bytes->empty()) {
    size_t at = in.byte();
    at = (at << 8 | in.byte()) % bytes->size();
    (*bytes)[at] ^= in.byte();
  }
}

// Returns the kind with this name ("Pod", "pods"); "Widget" is a custom one. Any other word gives
// some kind, too.
inline const schema::KindInfo& kind_of(std::string_view word) {
  const auto& registry = schema::builtin_registry();
  if (word == "Widget")
    return schema::sketched_kind(2000, "example.com", "v1", "widgets", word, true);
  if (const schema::KindInfo* kind = registry.by_user_word(word)) return *kind;
  size_t sum = 0;
  for (char c : word) sum += static_cast<uint8_t>(c);
  return *registry.kinds()[sum % registry.kinds().size()];
}

}  // namespace kubus::fuzz
