// The labels of versions of objects, as hashes. Versions are only added. One thread at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::store {

uint32_t hash_of_label(std::string_view key, std::string_view value);

// Sorted hashes of labels. A version matches if it has one of them.
using LabelTerm = std::vector<uint32_t>;

class Postings {
 public:
  // Adds a version under its object's key, unless it has no labels.
  void add(const Object& object);
  // Makes find() independent of the number of other labels. Nothing may be added afterwards.
  void sort();

  // Returns the keys of all versions that match all terms, and possibly of others, in the order in
  // which they were added; nullopt if there are more than `max`. They are valid until add().
  std::optional<std::vector<std::string_view>> find(std::span<const LabelTerm> terms,
                                                    size_t max) const;

  size_t bytes() const;

 private:
  struct Entry {
    uint32_t hash = 0, version = 0;
  };
  // Returns them in order; nullopt if there are too many for a turn of the loop.
  std::optional<std::vector<uint32_t>> versions_of(const LabelTerm& term) const;

  std::string keys_;                // one after another
  std::vector<uint32_t> key_ends_;  // by version
  std::vector<Entry> entries_;
  bool sorted_ = false;
};

}  // namespace kubus::store
