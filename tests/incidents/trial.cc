#include "tests/incidents/trial.h"

#include <fmt/format.h>

#include "schemas/lib/base/strings.h"
#include "services/history/explanation/explanation.h"
#include "services/history/undo/undo.h"
#include "tests/incidents/gauges.h"
#include "tests/incidents/script.h"

namespace kubus::incidents {
namespace {

// Returns "ann deployment/web"; "" for an empty change.
std::string who_and_what(const json::object& change) {
  const json::object& object = object_in(change, "object");
  if (change.empty()) return "";
  return fmt::format("{} {}/{}", text_in(change, "author"), to_lower(text_in(object, "kind")),
                     text_in(object, "name"));
}

std::string blamed_in(const json::object& answer) {
  return who_and_what(object_in(answer, "cause"));
}

std::string flat_text_of(const json::object& answer) {
  return rewritten(string_in(answer, "text"), {{R"(\s+)", " "}});
}

// An answer without a cause must have the culprit among its candidates.
Verdict grade_candidates(const json::object& truth, const std::string& culprit,
                         const json::object& answer) {
  bool listed = std::ranges::any_of(array_in(answer, "otherChanges"), [&](const json::value& one) {
    return !flag_in(one, "cleared") && RE2::FullMatch(who_and_what(one.as_object()), culprit);
  });
  if (!listed) return {Grade::kIncomplete, "the culprit is no candidate"};
  if (!contains_match(flat_text_of(answer), string_in(truth, "lists")))
    return {Grade::kIncomplete, "it doesn't list: " + string_in(truth, "lists")};
  return {Grade::kUnknown, "it names no cause"};
}

std::string essence_of(const json::object& answer) {
  return fmt::format("{}, {}, {}{}", text_in(answer, "state"), text_in(answer, "certainty"),
                     blamed_in(answer), text_in(answer, "fault"));
}

uint64_t undo_in(const json::object& answer) {
  return static_cast<uint64_t>(number_in(object_in(answer, "wayBack"), "undo"));
}

Verdict grade_blame(const json::object& truth, const std::string& culprit,
                    const json::object& answer) {
  std::string blamed = blamed_in(answer), fault = string_in(answer, "fault");
  std::string state = string_in(answer, "state");
  if (!blamed.empty() && !RE2::FullMatch(blamed, culprit))
    return {Grade::kWrong, "it blames " + blamed};
  if (!fault.empty() && !RE2::FullMatch(fault, string_in(truth, "fault")))
    return {Grade::kWrong, "it reports a fault: " + fault};
  if (undo_in(answer) != 0 && (blamed.empty() || truth.contains("advice")))
    return {Grade::kWrong, "it offers an undo"};
  if (state != text_in(truth, "state")) return {Grade::kIncomplete, "its state is " + state};
  if (truth.contains("place") &&
      text_in(object_in(answer, "place"), "name") != text_in(truth, "place"))
    return {Grade::kIncomplete, "it misses the place"};
  if (!culprit.empty() && text_in(answer, "certainty") == "noChange")
    return {Grade::kWrong, "it clears the culprit"};
  if (!culprit.empty() && blamed.empty()) return grade_candidates(truth, culprit, answer);
  if (!RE2::FullMatch(fault, string_in(truth, "fault")))
    return {Grade::kUnknown, "it doesn't report the fault"};
  return {};
}

Verdict grade_details(const json::object& truth, const json::object& answer) {
  std::string text = flat_text_of(answer);
  for (const char* field : {"says", "advice"}) {
    if (!contains_match(text, string_in(truth, field)))
      return {Grade::kIncomplete, "it doesn't say: " + string_in(truth, field)};
  }
  if (flag_in(truth, "proven") && text_in(answer, "certainty") != "recorded")
    return {Grade::kIncomplete, "it doesn't prove the cause"};
  if (truth.contains("cause") && !truth.contains("advice") && undo_in(answer) == 0)
    return {Grade::kIncomplete, "it offers no undo"};
  return {};
}

class Trial {
 public:
  Trial(const Setup& setup, bool verbose)
      : common_(setup.common),
        truth_(setup.incident),
        stage_(setup.seed, object_in(common_, "images")),
        script_(stage_, common_, {setup.seed, string_in(truth_, "without"), verbose}),
        verbose_(verbose) {
    stage_.output = setup.output;
    if (setup.noise != 0) stage_.noise.emplace(setup.noise);
    for (const auto& field : object_in(common_, "defaults"))
      truth_.emplace(field.key(), field.value());
  }

  Verdict run(bool with_export) {
    script_.run(common_.at("cluster"));
    for (const char* part : {"given", "before", "works"}) script_.run(value_in(truth_, part));
    Facts healthy = stage_.facts;
    for (const char* part : {"when", "after"}) script_.run(value_in(truth_, part));
    Session reader = stage_.as("olga");
    const bool needs_calls = flag_in(truth_, "measured");
    const json::object with_calls = ask_with_calls(),
                       answer = needs_calls ? with_calls : ask(reader);
    if (verbose_) fmt::print("  {}\n", json::serialize(answer));
    record(grade(answer));
    Verdict second = grade(with_calls);
    second.complaint += ", with measured calls:\n" + string_in(with_calls, "text");
    record(second);
    if (with_export && !needs_calls) {
      compare_export(answer, true);
      compare_export(answer, false);
    }
    if (verdict_.grade != Grade::kWrong) heal(answer, healthy);
    verdict_.answer = text_in(answer, "text");
    return verdict_;
  }

 private:
  void record(Verdict verdict) {
    if (verdict.grade > verdict_.grade) verdict_ = std::move(verdict);
  }

  Verdict grade(const json::object& answer) {
    Verdict out = grade_blame(truth_, script_.filled(string_in(truth_, "cause")), answer);
    return out.grade == Grade::kTrue ? grade_details(truth_, answer) : out;
  }

  json::object ask_with_calls() {
    Session reader = stage_.as("olga");
    StageGauges gauges(reader, stage_);
    return ask(reader, &gauges);
  }

  json::object ask(inquiry::Source& source, kept::Gauges* gauges = nullptr) {
    return to_json(must(explanation::explain(source, script_.key_of(string_in(truth_, "ask")),
                                             {.gauges = gauges})));
  }

  // An export without the output may know less.
  void compare_export(const json::object& answer, bool with_output) {
    json::object copy;
    stage_.with_export(with_output, [&](inquiry::Source& file) { copy = ask(file); });
    bool blames_other = !blamed_in(copy).empty() && blamed_in(copy) != blamed_in(answer);
    bool has_values = !contains_match(blamed_in(answer), " secret/");  // which an undo needs
    bool differs =
        essence_of(copy) != essence_of(answer) || (has_values && undo_in(copy) != undo_in(answer));
    if (blames_other || (differs && with_output && !truth_.contains("live"))) {
      record({blames_other ? Grade::kWrong : Grade::kIncomplete,
              fmt::format("an export {} the output answers:\n{}", with_output ? "with" : "without",
                          text_in(copy, "text"))});
    }
  }

  void take_way_back(const json::object& answer) {
    Session session = stage_.as("olga");
    undo::UndoPlan plan = must(undo::plan_undo(session, undo_in(answer)));
    must(undo::execute_undo(session, &plan));
    std::string then = string_in(object_in(answer, "wayBack"), "then");
    if (then.empty()) return;
    RE2::Replace(&then, R"(^kubus (?:rollout )?(\w+ \w+)/(\S+) -n (\S+)$)", R"(olga \1/\3/\2)");
    script_.run(json::array{"wait 2", then});
  }

  // The harmless changes stay in force, so this also proves that they are harmless.
  void heal(const json::object& answer, const Facts& healthy) {
    bool undoes = undo_in(answer) != 0;
    if (!undoes && truth_.contains("cause") && !truth_.contains("repair")) return;
    try {
      if (undoes) take_way_back(answer);
      if (!truth_.contains("cause")) {
        std::string node = stage_.facts.get("node");
        stage_.facts = healthy;
        stage_.facts.all["node"] = node;
      }
      if (!undoes) script_.run(value_in(truth_, "repair"));
      script_.run(truth_.at(truth_.contains("healed") ? "healed" : "works"));
      if (!flag_in(truth_, "measured")) return;
      script_.run("wait 60");
      if (json::object later = ask_with_calls(); text_in(later, "state") != "healthy")
        throw StepFailed(string_in(later, "text"));
    } catch (const StepFailed& error) {
      record({undoes ? Grade::kWrong : Grade::kUnstaged,
              fmt::format("the {} doesn't heal: {}", undoes ? "undo" : "repair", error.what())});
    }
  }

  const json::object& common_;
  json::object truth_;
  Stage stage_;
  Script script_;
  bool verbose_;
  Verdict verdict_;
};

}  // namespace

Verdict try_incident(const Setup& setup, bool with_export, bool verbose) {
  static const RE2 kFields(
      "given|before|works|when|after|ask|without|state|cause|proven|fault|says|advice|live|"
      "repair|healed|lists|unknown|measured|place");
  for (const auto& field : setup.incident) {
    if (std::string key(field.key()); !RE2::FullMatch(key, kFields))
      return {Grade::kUnstaged, "unknown field " + key};
  }
  try {
    return Trial(setup, verbose).run(with_export);
  } catch (const StepFailed& error) {
    return {Grade::kUnstaged, error.what()};
  }
}

}  // namespace kubus::incidents
