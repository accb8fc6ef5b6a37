// The messages of a Guard. They are for people, and no decision depends on them. Pure.
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <string>
#include <vector>

#include "services/controllers/guards/state.h"

namespace kubus::controllers::guard::text {

inline constexpr const char* kAwaitsConfirmation = "it waits for a confirmation";
inline constexpr const char* kAwaitsLogin =
    "it can't revert until its writer logs in again: the provider's groups no longer count";

inline std::string name_of(const Entry& entry) {
  return entry.name.empty() ? "a watched object" : entry.name;
}

// The store's own refusal can name what readers of the Guard may not see.
inline std::string undo_hint(const Guard& guard) {
  return fmt::format("`kubus undo {} --dry-run` shows why", guard.first.value());
}

// Ends a message if the command has taken snapshots, and may have changed the data since.
inline std::string data_hint(const Guard& guard, const std::vector<std::string>& snapshots) {
  return fmt::format(". The files stay as they are; `kubus undo {} --with-data` reverts them{}{}",
                     guard.first.value(), snapshots.empty() ? "" : " to ",
                     fmt::join(snapshots, ", "));
}
inline constexpr const char* kNoSnapshot =
    ". The new version has run and may have changed the data, of which the command has no snapshot";

// Says why it reverts, as far as the status shows that.
inline std::string fault(const GuardStatus& status) {
  if (!status.problem) return "they weren't confirmed in time";
  return fmt::format("{} got the Problem {}", name_of(*status.problem), status.problem->note);
}

inline std::string failure(const GuardStatus& status, std::string_view why) {
  return fmt::format("{}, so {} stay", why,
                     status.state == State::kReverting ? "some or all changes" : "the changes");
}

// For a bad verdict that only causes an alert.
inline std::string exempted(const std::string& fault, guards::Exemption exemption) {
  constexpr std::array kReasons{
      "a standing guard doesn't delete a first installation",
      "a standing guard doesn't revert a Secret alone, whose old value may no longer be valid",
      "a standing guard reverts only workloads, their configuration and their routes",
      "an administrator has made them, and the writer of the standing guard is none",
      "a person has allowed these values"};
  return fmt::format("{}. The changes stay, because {}", fault,
                     kReasons.at(static_cast<size_t>(exemption)));
}

// `later` "": in another namespace.
inline std::string takeover(const std::string& later) {
  return (later.empty() ? "a later Guard" : "guard/" + later) +
         " has taken over, and it waits for the result";
}

inline std::string awaits_decision(const Guard& guard, std::string_view why) {
  return fmt::format(
      "{}, so it only holds its canary. Delete the Guard to roll the release out, or revert the "
      "release with `kubus undo {}`",
      why, guard.first.value());
}

}  // namespace kubus::controllers::guard::text
