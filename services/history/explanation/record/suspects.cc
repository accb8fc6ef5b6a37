#include "services/history/explanation/record/suspects.h"

#include <algorithm>

#include "schemas/lib/base/field_path.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/json_reading.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/history/explanation/record/changes.h"

namespace kubus::explanation {
namespace {

using inquiry::FieldChange;

// Added to the weight of a field if the clues have its value or its name.
constexpr int kClue = 2;

bool is_read(const Input& input, const std::string& path) {
  return input.keys.empty() || std::ranges::any_of(input.keys, [&](const std::string& key) {
           return field_path::within(field_path::member("data", key), path) ||
                  field_path::within(field_path::member("binaryData", key), path);
         });
}

int score_of(const Case& problem, const Input& input, const FieldChange& field) {
  int score = is_read(input, field.path) ? weight_of(*input.key.kind, field, problem.aspect) : 0;
  std::string_view name = last_name_of(field.path);
  bool is_named = (name.size() > 2 && mentions(problem.clues, name)) ||
                  (field.after && mentions(problem.clues, bare_text(*field.after)));
  return score != 0 && is_named ? score + kClue : score;
}

// Components fill in objects all the time: a Pod's node, a claim's volume.
bool is_upkeep(const Change& change) {
  if (!change.by_cluster || change.type == Change::Type::kDeleted) return false;
  return change.object.kind->builtin_resource() != "nodes" &&
         std::ranges::count(change.fields, "spec.replicas", &FieldChange::path) == 0;
}

// An old ReplicaSet may start Pods long after the template has changed.
void keep_fields_that_differ(const Witness& witness, const Object& workload, Change* change) {
  inquiry::Fields had = inquiry::fields_of(witness.pod);
  inquiry::Fields has = workload ? inquiry::fields_of(workload) : inquiry::Fields();
  std::erase_if(change->fields, [&](const FieldChange& field) {
    std::string path(path_in_pod(field.path));
    auto own = had.find(path);
    if (path.empty() || field.before == field.after) return true;
    auto now = has.find(field.path);
    if (own == had.end()) return field.before.has_value() || now == has.end();
    return own->second != field.before || (now != has.end() && now->second == own->second);
  });
}

// Without values, only an undo is known to bring back a field: that of the change before it.
void drop_undone(const std::string& path, size_t undo, std::vector<Suspect>* changes) {
  auto drop = [&](size_t i) {
    return std::erase_if((*changes)[i].change.fields,
                         [&](const FieldChange& field) { return field.path == path; }) > 0;
  };
  for (size_t i = undo; i-- > 0;) {
    if (!drop(i)) continue;
    drop(undo);
    return;
  }
}

// Drops the changes of a field up to the last one that brought back its first value. `changes`:
// of one object, oldest first.
void drop_reverted(std::vector<Suspect>* changes) {
  std::map<std::string, std::optional<boost::json::value>> first;
  for (size_t i = 0; i < changes->size(); ++i) {
    for (const FieldChange& field : std::vector((*changes)[i].change.fields)) {
      if (!field.before && !field.after) {
        if ((*changes)[i].change.by_undo) drop_undone(field.path, i, changes);
        continue;
      }
      if (first.try_emplace(field.path, field.before).first->second != field.after) continue;
      for (size_t j = 0; j <= i; ++j) {
        std::erase_if((*changes)[j].change.fields,
                      [&](const FieldChange& other) { return other.path == field.path; });
      }
    }
  }
}

const FieldChange* field_in(const Change& change, const std::string& path) {
  auto found = std::ranges::find(change.fields, path, &FieldChange::path);
  return found == change.fields.end() ? nullptr : &*found;
}

std::vector<Suspect> changes_in_force(Reader& reader, const Input& input, uint64_t baseline,
                                      const Witness* witness) {
  std::vector<Change> all = changes_of(reader, input.key);
  std::vector<Suspect> out;
  bool appeared = false;  // the object didn't exist at the baseline
  for (auto change = all.rbegin(); change != all.rend(); ++change) {
    if (change->revision <= baseline) {
      if (change->type != Change::Type::kChanged) out.clear();
      if (witness == nullptr || change->type != Change::Type::kChanged) continue;
      // What was taken back doesn't return when somebody changes the field again.
      for (Suspect& earlier : out) {
        std::erase_if(earlier.change.fields, [&](const FieldChange& field) {
          const FieldChange* again = field_in(*change, field.path);
          return again != nullptr && again->after == field.before;
        });
      }
      keep_fields_that_differ(*witness, reader.get(input.key), &*change);
    }
    Suspect one{*change, input.read_once, false};
    if (change->type == Change::Type::kCreated) {
      one.replaces = !out.empty() && out.back().change.type == Change::Type::kDeleted;
      appeared = !one.replaces;
    }
    if (change->type != Change::Type::kChanged) out.clear();
    bool passing = appeared && !input.named && change->type == Change::Type::kDeleted;
    if (!passing && !is_upkeep(*change)) out.push_back(std::move(one));
  }
  drop_reverted(&out);
  // The values of a creation that have been changed since are no longer in force.
  for (size_t i = 1; i < out.size() && out[0].change.type == Change::Type::kCreated; ++i) {
    std::erase_if(out[0].change.fields, [&](const FieldChange& field) {
      return std::ranges::count(out[i].change.fields, field.path, &FieldChange::path) > 0;
    });
  }
  return out;
}

int score_of_change(const Case& problem, const Input& input, Suspect* suspect) {
  Change& change = suspect->change;
  const schema::KindInfo& kind = *input.key.kind;
  if (change.type == Change::Type::kDeleted) {
    if (kind.builtin_resource() == "resourcequotas") return 0;
    return input.key == problem.finding.missing ? kTypical : weight_of(kind, problem.aspect);
  }
  // It does no harm if a node appears, or an object that the workload has waited for.
  bool welcome = input.named || kind.builtin_resource() == "nodes";
  if (change.type == Change::Type::kCreated && welcome && !suspect->replaces) return 0;
  int score = rank_fields(problem, input, &change);
  // The history doesn't show how a new Secret or the files of a new claim differ.
  bool opaque =
      (kind.confidential && !change.by_undo) || kind.builtin_resource() == "persistentvolumeclaims";
  return suspect->replaces && opaque ? std::max(score, weight_of(kind, problem.aspect)) : score;
}

void add_if_harmful(const Case& problem, const Input& input, Suspect one,
                    std::vector<Suspect>* out) {
  if (score_of_change(problem, input, &one) == 0) return;
  one.named = input.named;
  one.mounted = input.mounted;
  out->push_back(std::move(one));
}

// Returns the part of a change that a later one takes back.
std::optional<Change> part_reverted(Change change, const Change& later) {
  using enum Change::Type;
  if (change.type == kCreated) return later.type == kDeleted ? std::optional(change) : std::nullopt;
  if (change.type == kDeleted) {
    bool same = later.by_undo || later.fields.empty() || change.object.kind->confidential;
    return later.type == kCreated && same ? std::optional(change) : std::nullopt;
  }
  std::erase_if(change.fields, [&](const FieldChange& field) {
    const FieldChange* again = field_in(later, field.path);
    if (again == nullptr) return true;
    return field.before || field.after ? again->after != field.before : !later.by_undo;
  });
  return change.fields.empty() ? std::nullopt : std::optional(change);
}

// Whether a change was in force when the failure on record came about.
bool bears_on(const Case& problem, const Suspect& one, const Attempt& attempt) {
  auto in_force = [&](int64_t at) {
    return one.change.time_ns / kSecond <= at && at <= one.reversal->time_ns / kSecond;
  };
  if (problem.finding.pod && becomes_part_of_pods(one.change))
    return in_force(problem.finding.pod.meta().creation_timestamp().value_or(0));
  return in_force(attempt.failed) || (one.read_once && in_force(attempt.started));
}

}  // namespace

void add_suspect(Suspect one, std::vector<Suspect>* suspects) {
  auto known = std::ranges::find_if(*suspects, [&](const Suspect& other) {
    return other.change.revision == one.change.revision &&
           other.change.time_ns == one.change.time_ns;
  });
  if (known == suspects->end()) return suspects->push_back(std::move(one));
  if (one.strength > known->strength) *known = std::move(one);
}

Strength strongest_of(const std::vector<Suspect>& suspects) {
  return suspects.empty() ? Strength::kNone
                          : std::ranges::max_element(suspects, {}, &Suspect::strength)->strength;
}

bool only_restarts(const Change& change) {
  return change.type == Change::Type::kChanged &&
         std::ranges::all_of(change.fields, [](const FieldChange& field) {
           return path_in_pod(field.path).starts_with("metadata.annotations");
         });
}

bool becomes_part_of_pods(const Change& change) {
  return change.object.kind->builtin_resource() == "limitranges" ||
         (!change.fields.empty() && !path_in_pod(change.fields.front().path).empty());
}

std::vector<Suspect> reverted_among(Reader& reader, const Case& problem,
                                    const std::vector<Input>& inputs, uint64_t baseline) {
  Attempt attempt = last_attempt_of(problem.finding, reader.now_ns() / kSecond);
  std::vector<Suspect> out;
  for (const Input& input : inputs) {
    const std::vector<Change> all = changes_of(reader, input.key);
    for (auto change = all.rbegin(); change != all.rend(); ++change) {
      if (is_upkeep(*change)) continue;
      Change left = *change;
      for (auto later = change + 1; later != all.rend(); ++later) {
        auto part = part_reverted(left, *later);
        if (!part) continue;
        bool worked = change->revision <= baseline && baseline < later->revision;
        Suspect one{*part, input.read_once, false, *later};
        one.over = !bears_on(problem, one, attempt);
        if (!worked) add_if_harmful(problem, input, one, &out);
        if (left.type != Change::Type::kChanged) break;
        std::erase_if(left.fields, [&](const FieldChange& f) { return field_in(*part, f.path); });
      }
    }
  }
  return out;
}

int rank_fields(const Case& problem, const Input& input, Change* change) {
  std::multimap<int, FieldChange, std::greater<>> ranked;
  for (FieldChange& field : change->fields) {
    if (int score = score_of(problem, input, field); score > 0)
      ranked.emplace(score, std::move(field));
  }
  change->fields.clear();
  for (auto& entry : ranked) change->fields.push_back(std::move(entry.second));
  return ranked.empty() ? 0 : ranked.begin()->first;
}

std::vector<Suspect> suspects_among(Reader& reader, const Case& problem,
                                    const std::vector<Input>& inputs, uint64_t baseline,
                                    const Witness* witness) {
  std::vector<Suspect> out;
  for (const Input& input : inputs) {
    for (Suspect& one : changes_in_force(reader, input, baseline, witness))
      add_if_harmful(problem, input, std::move(one), &out);
  }
  std::ranges::sort(out, std::greater<>(), [](const Suspect& s) { return s.change.revision; });
  return out;
}

}  // namespace kubus::explanation
