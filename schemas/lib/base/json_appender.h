// Appends many small pieces of JSON to a string, much faster than the string's own functions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "schemas/lib/base/strings.h"

namespace kubus {

// Returns whether one of the word's eight characters needs an escape in a JSON string.
inline bool any_needs_json_escape(uint64_t word) {
  constexpr uint64_t kOnes = 0x0101010101010101, kHigh = kOnes * 0x80;
  auto has_zero = [](uint64_t w) { return (w - kOnes) & ~w & kHigh; };
  uint64_t control = (word - kOnes * 0x20) & ~word & kHigh;
  return (control | has_zero(word ^ kOnes * '"') | has_zero(word ^ kOnes * '\\')) != 0;
}

// While it lives, the string has spare bytes at its end: use it only through flush().
class JsonAppender {
 public:
  explicit JsonAppender(std::string* out) : out_(*out) {}
  ~JsonAppender() { flush(); }
  JsonAppender(const JsonAppender&) = delete;
  JsonAppender& operator=(const JsonAppender&) = delete;

  void operator+=(char c) { *take(1) = c; }
  void operator+=(std::string_view text) { copy(text, take(text.size())); }

  // Appends the content of a JSON string, as append_json_escaped() does.
  void append_escaped(std::string_view text) {
    if (!copy(text, take(text.size()))) return;
    at_ -= text.size();
    append_json_escaped(text, &flush());
  }

  // Appends the text in quotes. It must need no escapes.
  void append_quoted(std::string_view text) {
    char* place = take(text.size() + 2);
    place[0] = place[text.size() + 1] = '"';
    copy(text, place + 1);
  }

  // Removes the spare bytes. The string may be used until the next call.
  std::string& flush() {
    if (at_ != nullptr) out_.resize(static_cast<size_t>(at_ - out_.data()));
    at_ = end_ = nullptr;
    return out_;
  }

 private:
  // Returns the place of the next `size` bytes.
  char* take(size_t size) {
    if (static_cast<size_t>(end_ - at_) < size) [[unlikely]]
      grow(size);
    char* place = at_;
    at_ += size;
    return place;
  }

  // Spare bytes never cause an allocation.
  [[gnu::noinline]] void grow(size_t size) {
    constexpr size_t kSpare = 512;
    size_t used = flush().size();
    out_.resize(std::max(used + size, std::min(used + size + kSpare, out_.capacity())));
    at_ = out_.data() + used;
    end_ = out_.data() + out_.size();
  }

  template <class Word>
  static uint64_t copy_word(const char* from, char* to) {
    Word word = 0;
    std::memcpy(&word, from, sizeof word);
    std::memcpy(to, &word, sizeof word);
    return word;
  }

  // Returns whether the text needs an escape. Most texts are too short for memcpy to pay; they are
  // copied in words that may overlap.
  [[gnu::always_inline]] static bool copy(std::string_view text, char* to) {
    const char* from = text.data();
    size_t size = text.size();
    if (size >= 8) {
      bool escape = any_needs_json_escape(copy_word<uint64_t>(from + size - 8, to + size - 8));
      for (size_t i = 0; i + 8 < size; i += 8)
        escape |= any_needs_json_escape(copy_word<uint64_t>(from + i, to + i));
      return escape;
    }
    if (size >= 4) {
      return any_needs_json_escape(copy_word<uint32_t>(from, to) << 32 |
                                   copy_word<uint32_t>(from + size - 4, to + size - 4));
    }
    uint64_t word = 0x2020202020202020;
    for (size_t i = 0; i < size; ++i) word = word << 8 | copy_word<uint8_t>(from + i, to + i);
    return any_needs_json_escape(word);
  }

  std::string& out_;
  char *at_ = nullptr, *end_ = nullptr;  // null: there are no spare bytes
};

}  // namespace kubus
