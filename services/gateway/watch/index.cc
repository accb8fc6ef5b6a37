#include "services/gateway/watch/index.h"

#include <algorithm>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"

namespace kubus::gateway {
namespace {

// The types of keys. Keys that collide only add candidates.
constexpr char kByNothing = '*', kByName = 'n', kByField = 'f', kByLabel = 'l', kByLabelKey = 'k';

void write_index_key(std::string_view ns, char type, std::string_view key, std::string_view value,
                     std::string* out) {
  out->assign(ns).append(1, '/').append(1, type).append(key).append(1, '=').append(value);
}

// A condition of a filter. Every selected object has one of its keys.
struct IndexCondition {
  std::vector<std::string> keys;
  std::string field;
};

// Returns at least one condition. Those that usually select fewer objects come first.
std::vector<IndexCondition> conditions_of(const WatchFilter& filter) {
  using Op = selectors::LabelSelector::Op;
  std::vector<IndexCondition> all;
  auto add = [&](char type, const std::string& key, const std::vector<std::string>& values) {
    IndexCondition& condition = all.emplace_back();
    if (type == kByField) condition.field = key;
    for (const std::string& value : values)
      write_index_key(filter.ns(), type, key, value, &condition.keys.emplace_back());
  };
  if (!filter.name().empty()) {
    add(kByName, "", {filter.name()});
    return all;
  }
  for (const auto& term : filter.fields().terms()) {
    if (term.equal) add(kByField, term.path, {term.value});
  }
  for (const auto& r : filter.labels().requirements()) {
    if (r.op == Op::kIn) add(kByLabel, r.key, r.values);
  }
  for (const auto& r : filter.labels().requirements()) {
    if (r.op == Op::kExists || r.op == Op::kGreater || r.op == Op::kLess)
      add(kByLabelKey, r.key, {std::string()});
  }
  if (all.empty()) add(kByNothing, "", {std::string()});
  return all;
}

}  // namespace

std::shared_ptr<void> WatchIndex::add(const WatchFilter& filter, WatchListener* listener) {
  auto [entry, is_new] = groups_.try_emplace(filter.identity());
  Group& group = entry->second;
  if (is_new) {
    group.filter = filter;
    file(&group);
  }
  auto place = group.listeners.insert(group.listeners.end(), listener);
  return {listener, [this, entry = entry, place](void*) {
            entry->second.listeners.erase(place);
            if (!entry->second.listeners.empty()) return;
            unfile(&entry->second);
            groups_.erase(entry);
          }};
}

// Chooses the condition with the fewest groups: of "app=web,instance=N", that is the instance.
void WatchIndex::file(Group* group) {
  auto groups_under = [this](const IndexCondition& condition) {
    size_t count = 0;
    for (const std::string& key : condition.keys) {
      if (auto found = filed_.find(key); found != filed_.end()) count += found->second.size();
    }
    return count;
  };
  std::vector<IndexCondition> conditions = conditions_of(group->filter);
  IndexCondition& best = *std::ranges::min_element(conditions, {}, groups_under);
  group->keys = std::move(best.keys);
  group->field = std::move(best.field);
  for (const std::string& key : group->keys) filed_[key].push_back(group);
  if (!group->field.empty()) ++fields_[group->field];
}

void WatchIndex::unfile(Group* group) {
  for (const std::string& key : group->keys) {
    std::vector<Group*>& groups = filed_[key];
    std::erase(groups, group);
    if (groups.empty()) filed_.erase(key);
  }
  if (!group->field.empty() && --fields_[group->field] == 0) fields_.erase(group->field);
}

const std::vector<WatchIndex::Group*>& WatchIndex::candidates(const wire::Event& event,
                                                              const Object& object) {
  ++searches_;
  found_.clear();
  if (groups_.empty()) return found_;
  search("", event, object);
  if (!object.ns().empty()) search(object.ns(), event, object);
  return found_;
}

void WatchIndex::search(std::string_view ns, const wire::Event& event, const Object& object) {
  auto collect_labels = [&](const auto* labels) {
    if (!labels) return;
    for (const auto* label : *labels) {
      collect(ns, kByLabel, text_of(label->key()), text_of(label->value()));
      collect(ns, kByLabelKey, text_of(label->key()), "");
    }
  };
  collect(ns, kByNothing, "", "");
  collect(ns, kByName, "", object.name());
  collect_labels(object.meta().labels());
  for (const auto& [path, groups] : fields_)
    collect(ns, kByField, path, object.field(path).value_or(""));
  const wire::Before* before = event.before();
  if (!before) return;
  collect_labels(before->labels());
  if (!before->fields()) return;
  for (const wire::Label* field : *before->fields())
    collect(ns, kByField, text_of(field->key()), text_of(field->value()));
}

void WatchIndex::collect(std::string_view ns, char type, std::string_view key,
                         std::string_view value) {
  write_index_key(ns, type, key, value, &key_);
  auto filed = filed_.find(key_);
  if (filed == filed_.end()) return;
  for (Group* group : filed->second) {
    if (std::exchange(group->last_search, searches_) != searches_) found_.push_back(group);
  }
}

}  // namespace kubus::gateway
