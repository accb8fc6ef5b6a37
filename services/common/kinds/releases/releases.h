// The words of a Release, which the store, its controller and the CLI share. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object.h"
#include "schemas/releases/v1/releases_generated.h"

namespace kubus::releasing {

inline constexpr std::string_view kRunning = "Running";  // the first phase
// In the source of an event, between that of the Release's client and the Release's name.
inline constexpr std::string_view kRunBy = ", run by release/";

// Returns the name of the Release that has sent a write with that source; "" if none has.
inline std::string release_in_source(std::string_view source) {
  const size_t at = source.rfind(kRunBy);
  if (at == std::string_view::npos) return "";
  const std::string_view rest = source.substr(at + kRunBy.size());
  return std::string(rest.substr(0, rest.find(',')));
}

inline const schema::KindInfo& kind() {
  static const schema::KindInfo& kKind = schema::builtin_kind("kubus.io", "releases");
  return kKind;
}

inline const schema::KindInfo& staged_kind() {
  static const schema::KindInfo& kKind = schema::builtin_kind("kubus.io", "stagedmanifests");
  return kKind;
}

// The store gives each Release a spec and a status.
inline const releases::v1::ReleaseSpec& spec_of_release(const Object& release) {
  return *release.as<releases::v1::Release>()->spec();
}
inline const releases::v1::ReleaseStatus& status_of_release(const Object& release) {
  return *release.as<releases::v1::Release>()->status();
}

inline bool changes_any_of(const Object& release, const std::vector<std::string>& applications) {
  const std::vector<std::string> own = strings_of(spec_of_release(release).applications());
  return std::ranges::find_first_of(own, applications) != own.end();
}

// Whether later Releases of its applications must wait.
inline bool is_at_work(const Object& release) {
  const auto& status = status_of_release(release);
  return text_of(status.phase()) == kRunning && !status.yields().value_or(false);
}

// Whether it has ended, although one of its remaining steps is a write.
inline bool has_left_writes(const Object& release) {
  const auto& status = status_of_release(release);
  if (!status.end_time()) return false;
  int32_t index = 0;
  for (const auto* step : Elements(spec_of_release(release).steps())) {
    if (index++ >= status.done().value_or(0) && text_of(step->action()) == "Write") return true;
  }
  return false;
}

inline int64_t submitted_at(const Object& release) {
  return status_of_release(release).submitted_at().value_or(0);
}
inline int64_t last_revision_of(const Object& release) {
  return status_of_release(release).last_revision().value_or(0);
}

}  // namespace kubus::releasing
