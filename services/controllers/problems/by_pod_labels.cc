#include "services/controllers/problems/by_pod_labels.h"

#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/history/diagnosis/indexes.h"

namespace kubus::controllers::problems {
namespace {

size_t hash_of_label(std::string_view key, std::string_view value) {
  constexpr size_t kFactor = 31;
  std::hash<std::string_view> hash;
  return hash(key) * kFactor + hash(value);
}

// An object without labels has an entry too, so an index is empty only without objects.
std::vector<size_t> hashes_of_labels(const Object& object) {
  std::vector<size_t> out;
  for (const auto* label :
       Elements(get(diagnosis::pod_metadata_of(object), &meta::v1::ObjectMeta::labels)))
    out.push_back(hash_of_label(text_of(label->key()), text_of(label->value())));
  if (out.empty()) out.push_back(0);
  return out;
}

}  // namespace

void ByPodLabels::add(const Object& object) {
  for (size_t hash : hashes_of_labels(object)) entries_.emplace(hash, object.name());
}

void ByPodLabels::remove(const Object& object) {
  for (size_t hash : hashes_of_labels(object)) entries_.erase({hash, std::string(object.name())});
}

ByPodLabels::Candidates ByPodLabels::find(const selectors::LabelSelector& selector) const {
  struct Walk {
    size_t hash;
    Entries::const_iterator at;
    Candidates found;
  };
  std::vector<Walk> walks;
  for (const auto& term : selector.requirements()) {
    if (term.op != selectors::LabelSelector::Op::kIn || term.values.size() != 1) continue;
    size_t hash = hash_of_label(term.key, term.values.front());
    walks.push_back({hash, entries_.lower_bound({hash, ""}), {&term, {}}});
  }
  // All terms advance together until the first one ends.
  while (!walks.empty()) {
    for (Walk& walk : walks) {
      if (walk.at == entries_.end() || walk.at->first != walk.hash) return std::move(walk.found);
      walk.found.names.emplace_back((walk.at++)->second);
    }
  }
  return {};
}

}  // namespace kubus::controllers::problems
