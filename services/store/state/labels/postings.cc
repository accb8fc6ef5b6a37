#include "services/store/state/labels/postings.h"

#include <algorithm>
#include <iterator>

#include "schemas/lib/base/check.h"
#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/store/state/encoding.h"

namespace kubus::store {
namespace {

constexpr size_t kMaxVersionsOfTerm = 65'536;

}  // namespace

uint32_t hash_of_label(std::string_view key, std::string_view value) {
  constexpr size_t kFactor = 31;
  std::hash<std::string_view> hash;
  return static_cast<uint32_t>(hash(key) * kFactor + hash(value));
}

void Postings::add(const Object& object) {
  KUBUS_CHECK(!sorted_);
  const auto* labels = object.meta().labels();
  if (labels == nullptr || labels->size() == 0) return;
  auto version = static_cast<uint32_t>(key_ends_.size());
  for (const auto* label : *labels)
    entries_.push_back({hash_of_label(text_of(label->key()), text_of(label->value())), version});
  keys_ += object_key(object.kind().number, object.ns(), object.name());
  key_ends_.push_back(static_cast<uint32_t>(keys_.size()));
}

void Postings::sort() {
  std::ranges::stable_sort(entries_, {}, &Entry::hash);
  keys_.shrink_to_fit();
  key_ends_.shrink_to_fit();
  entries_.shrink_to_fit();
  sorted_ = true;
}

size_t Postings::bytes() const {
  return keys_.capacity() + key_ends_.capacity() * sizeof(uint32_t) +
         entries_.capacity() * sizeof(Entry);
}

std::optional<std::vector<uint32_t>> Postings::versions_of(const LabelTerm& term) const {
  std::vector<uint32_t> versions;
  if (!sorted_) {
    for (const Entry& entry : entries_) {
      if (std::ranges::binary_search(term, entry.hash)) versions.push_back(entry.version);
    }
    return versions;
  }
  for (uint32_t hash : term) {
    auto entries = std::ranges::equal_range(entries_, hash, {}, &Entry::hash);
    if (versions.size() + entries.size() > kMaxVersionsOfTerm) return std::nullopt;
    for (const Entry& entry : entries) versions.push_back(entry.version);
  }
  if (term.size() > 1) std::ranges::sort(versions);
  return versions;
}

std::optional<std::vector<std::string_view>> Postings::find(std::span<const LabelTerm> terms,
                                                            size_t max) const {
  std::optional<std::vector<uint32_t>> found;
  for (const LabelTerm& term : terms) {
    auto versions = versions_of(term);
    if (!versions) continue;
    if (found) {
      std::vector<uint32_t> both;
      std::ranges::set_intersection(*found, *versions, std::back_inserter(both));
      *versions = std::move(both);
    }
    found = std::move(versions);
  }
  if (!found || found->size() > max) return std::nullopt;
  std::vector<std::string_view> keys;
  keys.reserve(found->size());
  for (uint32_t version : *found) {
    size_t begin = version == 0 ? 0 : key_ends_[version - 1];
    keys.push_back(std::string_view(keys_).substr(begin, key_ends_[version] - begin));
  }
  return keys;
}

}  // namespace kubus::store
