#include "services/common/explanation/suspects.h"

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "schemas/lib/base/json_fields.h"
#include "services/common/explanation/changes.h"

namespace kubus::explanation {
namespace {

using inquiry::FieldChange;

// Added to the weight of a field if the clues have its value, its name, or its object's name.
constexpr int kValueClue = 4, kNameClue = 2;

bool has_value(std::string_view clues, const std::optional<boost::json::value>& value) {
  if (!value || value->is_bool()) return false;
  std::string text =
      value->is_string() ? std::string(value->get_string()) : boost::json::serialize(*value);
  return text.size() >= 2 && mentions(clues, text);
}

bool is_read(const Input& input, const std::string& path) {
  return input.keys.empty() || std::ranges::any_of(input.keys, [&](const std::string& key) {
           return inquiry::within(inquiry::member_path("data", key), path) ||
                  inquiry::within(inquiry::member_path("binaryData", key), path);
         });
}

// A node's label matters only to Pods that ask for it.
bool asks_for_label(const Case& problem, std::string_view label) {
  boost::json::object whole = json_of(problem.workload);
  const boost::json::object& spec = references::pod_spec_of(problem.workload.kind(), whole);
  return std::ranges::any_of(
      std::array{"nodeSelector", "affinity", "topologySpreadConstraints"}, [&](const char* field) {
        return mentions(boost::json::serialize(value_in(spec, field)), label);
      });
}

int score_of(const Case& problem, const Input& input, const FieldChange& field) {
  int score = is_read(input, field.path) ? weight_of(*input.key.kind, field, problem.aspect) : 0;
  if (score == 0) return 0;
  std::string_view name = last_name_of(field.path);
  if (input.key.kind->resource == "nodes" && field.path.starts_with("metadata."))
    return asks_for_label(problem, name) ? score + kNameClue : 0;
  if (has_value(problem.clues, field.after)) {
    score += kValueClue;
  } else if (has_value(problem.clues, field.before)) {
    score += kNameClue;
  }
  return name.size() > 2 && mentions(problem.clues, name) ? score + kNameClue : score;
}

int score_of_object(const Case& problem, const ObjectKey& key) {
  if (key == problem.finding.missing || key == problem.finding.related) return kValueClue;
  return key != problem.workload.key() && mentions(problem.clues, key.name) ? kNameClue : 0;
}

// Components fill in objects all the time: a Pod's node, a claim's volume.
bool is_upkeep(const Change& change) {
  if (!change.by_cluster || change.type == Change::Type::kDeleted) return false;
  return change.object.kind->resource != "nodes" &&
         std::ranges::count(change.fields, "spec.replicas", &FieldChange::path) == 0;
}

// An old ReplicaSet may start Pods long after the template has changed.
void keep_fields_that_differ(const Witness& witness, Change* change) {
  inquiry::Fields had = inquiry::fields_of(witness.pod);
  std::erase_if(change->fields, [&](const FieldChange& field) {
    std::string path(path_in_pod(field.path));
    auto own = had.find(path);
    if (path.empty() || field.before == field.after) return true;
    return own == had.end() ? field.before.has_value() : own->second != field.before;
  });
}

// Drops the changes of a field up to the last one that brought back its first value. `changes`:
// of one object, oldest first.
void drop_reverted(std::vector<Suspect>* changes) {
  std::map<std::string, std::optional<boost::json::value>> first;
  for (size_t i = 0; i < changes->size(); ++i) {
    for (const FieldChange& field : std::vector((*changes)[i].change.fields)) {
      if (!field.before && !field.after) continue;
      if (first.try_emplace(field.path, field.before).first->second != field.after) continue;
      for (size_t j = 0; j <= i; ++j) {
        std::erase_if((*changes)[j].change.fields,
                      [&](const FieldChange& other) { return other.path == field.path; });
      }
    }
  }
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
      keep_fields_that_differ(*witness, &*change);
    }
    Suspect one{*change, 0, input.read_once, false};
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
    if (kind.resource == "resourcequotas") return 0;
    return input.key == problem.finding.missing ? kTypical : weight_of(kind, problem.aspect);
  }
  // It does no harm if a node appears, or an object that the workload has waited for.
  bool welcome = input.named || kind.resource == "nodes";
  if (change.type == Change::Type::kCreated && welcome && !suspect->replaces) return 0;
  int score = rank_fields(problem, input, &change);
  // The history doesn't show how a new Secret or the files of a new claim differ.
  bool opaque = kind.confidential || kind.resource == "persistentvolumeclaims";
  return suspect->replaces && opaque ? std::max(score, weight_of(kind, problem.aspect)) : score;
}

}  // namespace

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
    for (Suspect& one : changes_in_force(reader, input, baseline, witness)) {
      one.score = score_of_change(problem, input, &one);
      if (one.score == 0) continue;
      // A controller's change often follows from a person's, as a taint from a cordon.
      one.score += score_of_object(problem, input.key) - (one.change.by_cluster ? 1 : 0);
      out.push_back(std::move(one));
    }
  }
  std::ranges::sort(out, std::greater<>(), [](const Suspect& s) { return s.change.revision; });
  return out;
}

}  // namespace kubus::explanation
