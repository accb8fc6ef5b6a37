#include "tests/incidents/foresight.h"

#include <fmt/format.h>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "services/history/plan/planning.h"
#include "services/rehearsal/rehearse.h"
#include "tests/incidents/script.h"

namespace kubus::incidents {
namespace {

using ConsequenceLevel = plan::Consequence::Level;

plan::Question question_about(const schema::KindInfo& kind, const wire::OperationT& write) {
  using Operation = plan::Operation;
  Operation op{.verb = Operation::Verb::kDelete,
               .api_version = kind.api_version(),
               .kind = kind.kind,
               .ns = write.namespace_,
               .name = write.name,
               .subresource = write.subresource};
  if (write.verb == wire::Verb::Create) {
    op.verb = Operation::Verb::kCreate;
    op.body = codec::to_value(kind, write.object);
  } else if (write.verb == wire::Verb::Patch) {
    op.verb = Operation::Verb::kPatch;
    op.body = json::parse(as_text(write.patch));
    if (write.patch_type == wire::PatchType::Strategic)
      op.patch_type = Operation::PatchType::kStrategic;
  }
  return {.operations = {std::move(op)}};
}

// Returns the gravest consequence that tells of a failure. That Pods keep old values tells of none.
std::optional<plan::Consequence> alarm_for(Stage& stage, const plan::Question& question) {
  Session admin = stage.as("olga");
  plan::Answer answer = must(plan::make_plan(admin, question, false, [&](const plan::Question& q) {
    return rehearsal::rehearse(must(rehearsal::Snapshot::read(admin)), q, {});
  }));
  for (const plan::Consequence& c : answer.consequences) {
    if (c.level <= ConsequenceLevel::kWarning && c.type != "PodsKeepConfig") return c;
  }
  return std::nullopt;
}

std::optional<plan::Consequence> foresee_one(const json::object& common, json::object incident) {
  for (const auto& field : object_in(common, "defaults"))
    incident.emplace(field.key(), field.value());
  Stage stage(0, object_in(common, "images"));
  std::optional<plan::Consequence> out;
  bool staged = false;
  auto plan_write = [&](const std::string& user, wire::RequestT* request) {
    const wire::OperationT& op = *request->operations[0];
    const schema::KindInfo& kind = *stage.as(user).kinds().by_resource(op.group, op.resource);
    std::string cause = expanded(string_in(incident, "cause"),
                                 [&](const std::string& fact) { return stage.facts.get(fact); });
    // `why` shortens the names of service accounts.
    std::string author = user.starts_with("system:") ? user.substr(user.find(':') + 1) : user;
    if (!staged ||
        !RE2::FullMatch(fmt::format("{} {}/{}", author, to_lower(kind.kind), op.name), cause))
      return;
    auto alarm = alarm_for(stage, question_about(kind, op));
    if (alarm && (!out || alarm->level < out->level)) out = std::move(alarm);
  };
  Script script(stage, common, {.amend = plan_write});
  script.run(common.at("cluster"));
  script.run(value_in(incident, "given"));
  staged = true;
  for (const char* part : {"before", "works", "when"}) script.run(value_in(incident, part));
  return out;
}

}  // namespace

int foresee(const json::object& common, const json::object& table) {
  int all = 0, problems = 0, warnings = 0, failed = 0;
  for (const auto& row : table) {
    if (!row.value().as_object().contains("cause")) continue;
    ++all;
    std::string name(row.key());
    try {
      auto alarm = foresee_one(common, row.value().as_object());
      if (!alarm) {
        fmt::print("{} unforeseen\n", name);
        continue;
      }
      bool is_problem = alarm->level == ConsequenceLevel::kProblem;
      ++(is_problem ? problems : warnings);
      fmt::print("{} foreseen {}: {}\n", name, is_problem ? "problem" : "warning", alarm->text);
    } catch (const StepFailed& error) {
      ++failed;
      fmt::print("{} unstaged: {}\n", name, error.what());
    }
  }
  fmt::print(
      "{} incidents with a culprit: {} foreseen ({} as a Problem, {} as a warning), {} "
      "unforeseen, {} unstaged\n",
      all, problems + warnings, problems, warnings, all - problems - warnings - failed, failed);
  return failed == 0 ? 0 : 1;
}

}  // namespace kubus::incidents
