#include "cli/doctor/report.h"

#include <fmt/format.h>
#include <time.h>

#include <algorithm>

#include "cli/doctor/checks.h"
#include "cli/members/health.h"
#include "cli/supervisor/supervisor.h"

namespace kubus::cli {
namespace {

void add_to_report(const Check& check, DoctorReport* report) {
  constexpr size_t kMaxShown = 10;
  auto line = [&](std::string_view verdict, std::string_view subject, std::string text) {
    // Messages of objects must not control the terminal.
    std::replace_if(
        text.begin(), text.end(), [](unsigned char c) { return c < ' '; }, ' ');
    report->text += fmt::format("{:<8} {:<14} {}\n", verdict, subject, text);
  };
  size_t count = check.problems.size();
  if (count == 0) line("ok", check.subject, check.summary);
  for (size_t i = 0; i < std::min(count, kMaxShown); ++i) {
    line("PROBLEM", check.subject, check.problems[i].what);
    line("", "", "remedy: " + check.problems[i].remedy);
  }
  if (count > kMaxShown)
    line("PROBLEM", check.subject, fmt::format("and {} more", count - kMaxShown));
  report->problems += count;
}

Check check_members(Session& session) {
  Roster roster(session.host().ports(), session.client().subjects());
  session.run_until([&] { return roster.complete(); });
  Check out{"members", member_problems(roster), std::to_string(roster.listed().size()) + " vote"};
  for (Finding& risk : member_risks(roster)) out.problems.push_back(std::move(risk));
  return out;
}

}  // namespace

DoctorReport examine(const Layout& layout, const ClusterConfig& config) {
  DoctorReport out;
  for (const Check& check : check_directory(layout, config, ::time(nullptr)))
    add_to_report(check, &out);
  if (config.joined() || lock_owner(layout.lock()) == 0) return out;
  auto session = Session::open(layout);
  if (!session) {
    add_to_report(
        {"credentials", {{session.error().message, "`kubus up --restart` creates missing ones"}}},
        &out);
    return out;
  }
  if (is_replicated(layout)) add_to_report(check_members(**session), &out);
  for (const Check& check : check_objects(**session)) add_to_report(check, &out);
  return out;
}

}  // namespace kubus::cli
