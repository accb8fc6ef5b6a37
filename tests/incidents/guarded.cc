#include "tests/incidents/guarded.h"

#include <fmt/format.h>

#include <algorithm>

#include "bus/kit/requests.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/guards/guards.h"
#include "services/history/inquiry/people.h"
#include "tests/incidents/script.h"

namespace kubus::incidents {
namespace {

constexpr int kGuardSeconds = 300, kDeadlineSeconds = 600;

// Each write of the culprit is a command with a Guard of its own.
class GuardedTrial {
 public:
  GuardedTrial(const json::object& common, const json::object& incident, bool verbose)
      : common_(common),
        truth_(incident),
        stage_(0, object_in(common, "images")),
        script_(stage_, common,
                {.verbose = verbose, .amend = std::bind_front(&GuardedTrial::guard, this)}),
        verbose_(verbose) {
    for (const auto& field : object_in(common, "defaults"))
      truth_.emplace(field.key(), field.value());
  }

  // Returns why the incident isn't reverted; "" if it is.
  std::string run() {
    script_.run(common_.at("cluster"));
    for (const char* part : {"given", "before", "works"}) script_.run(value_in(truth_, part));
    culprit_ = string_in(truth_, "cause");
    culprit_.erase(std::min(culprit_.find(' '), culprit_.size()));
    try {
      for (const char* part : {"when", "after"}) script_.run(value_in(truth_, part));
    } catch (const StepFailed&) {
      // A step can wait for the damage that a Guard has prevented.
      if (count(guards::kReverted) == 0) throw;
    }
    culprit_.clear();
    if (guards_ == 0) return "no write of the culprit can be guarded";
    for (int i = 0; i < kGuardSeconds + kDeadlineSeconds && count(guards::kWatching) > 0; ++i)
      script_.run("wait 1");
    for (const Object& guard : verbose_ ? stage_.all(guards::kind()) : std::vector<Object>())
      fmt::print("  {}\n",
                 json::serialize(codec::part_to_value(guard.kind(), guard.bytes(), "status")));
    if (count(guards::kReverted) == 0)
      return count(guards::kFailed) > 0 ? "the Guard fails" : "the Guard keeps it";
    try {
      script_.run(truth_.at(truth_.contains("healed") ? "healed" : "works"));
    } catch (const StepFailed&) {
      return "the revert doesn't heal";
    }
    return "";
  }

 private:
  void guard(const std::string& user, wire::RequestT* request) {
    if (culprit_.empty() || !RE2::FullMatch(inquiry::author_name("gateway", user), culprit_))
      return;
    json::object object;
    make_object(object, "metadata")["name"] = fmt::format("g{}", ++guards_);
    make_object(object, "spec")["watchSeconds"] = kGuardSeconds;
    request->atomic = true;
    request->operations.push_back(
        std::move(must(kit::create_request(guards::kind(), "default", object, {})).operations[0]));
  }

  ptrdiff_t count(std::string_view state) {
    return std::ranges::count_if(stage_.all(guards::kind()), [&](const Object& guard) {
      return guard.field("status.state") == state;
    });
  }

  const json::object& common_;
  json::object truth_;
  Stage stage_;
  Script script_;
  bool verbose_;
  std::string culprit_;  // a pattern of the author, while the fault is staged
  int guards_ = 0;
};

}  // namespace

void judge_guards(const json::object& common, const json::object& table, bool verbose) {
  int all = 0, reverted = 0;
  for (const auto& row : table) {
    const json::object& incident = row.value().as_object();
    if (!incident.contains("cause")) continue;
    std::string why_not;
    try {
      why_not = GuardedTrial(common, incident, verbose).run();
    } catch (const StepFailed& error) {
      why_not = fmt::format("a step failed: {}", error.what());
    }
    ++all;
    reverted += why_not.empty() ? 1 : 0;
    fmt::print("{} {}\n", std::string(row.key()),
               why_not.empty() ? "reverted" : "not (" + why_not + ")");
    std::fflush(stdout);
  }
  fmt::print("{} incidents with a culprit: {} reverted, {} not\n", all, reverted, all - reverted);
}

}  // namespace kubus::incidents
