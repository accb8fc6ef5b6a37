// What the nodes' measurements add to an answer. Without Options::gauges only Problems tell.
#pragma once

#include "services/common/kinds/requests/rise.h"
#include "services/history/explanation/record/reader.h"

namespace kubus::explanation {

inline constexpr int64_t kLatelySeconds = 300;  // the time that an all-clear covers

// The recent requests of a route, a Service or a workload.
struct Traffic {
  std::vector<requests::Figures> figures;  // with a row for each rule and Pod
  std::vector<std::string> unchecked;      // as in Explanation
  bool known = false;                      // some node has answered, or none serves routes
  std::optional<requests::Rise> rise;
  bool has_tests = false;        // the figures include test requests
  requests::Limits limits = {};  // of its route
  int64_t since = 0;             // if it isn't 0, the figures before it are left out
  // What the rise consists of, if that is no failure by itself.
  enum class Oddity : uint8_t { kNone, kRefusals, kSilence, kFewErrors } oddity = Oddity::kNone;
};
Traffic traffic_of(Reader& reader, const Object& object);
// The same for the present incident, without those that a release has ended. Without failures, it
// seeks a rise of any 4xx, or a sudden silence. Scanners cause the one and a quiet hour the other,
// but a broken login and a hang look the same.
Traffic odd_traffic_of(Reader& reader, const Object& object);
// An object has one finding. One of these can last for weeks, and must not hide an outage.
bool is_warning(std::string_view reason);
// Returns the requests of a step that the rise is about.
requests::Tally covered_by(const requests::Rise& rise, const requests::Figures& step);
// Records no missing right.
std::vector<Object> some_routes_in(Reader& reader, const std::string& ns, size_t limit);
ObjectKey route_key(const requests::RouteName& route);

// Whether the requests are answered late or never, and not with an error of the program.
inline bool is_slowness(const requests::Rise& rise) {
  return rise.signal == requests::Signal::kLatency || rise.after.last_error == 504;
}
// Returns "41 % of its requests fail with 500"; with `past`, "failed".
std::string impact_of(const requests::Rise& rise, bool past = false);
// Returns the same for a Traffic with an oddity.
std::string oddity_text(Reader& reader, const Traffic& traffic);
// Returns the finding of an object whose requests have turned bad, with or without a Problem.
std::optional<diagnosis::Finding> request_finding_of(Reader& reader, const Object& object);
// Adds those of the routes in a namespace that have no finding yet, and says what was checked.
void add_request_findings(Reader& reader, const std::string& ns,
                          std::vector<diagnosis::Finding>* findings, Overview* out);

// For an object without a finding: says what was checked and what wasn't, and reports errors that
// are new in its Pods' logs.
void describe_checks(Reader& reader, const Object& object, Explanation* out);
// Each adds a sentence to `measured` if there is something to tell, and returns whether it has.
// `start`: of the problem, in Unix seconds.
bool note_load(const Traffic& traffic, int64_t start, Explanation* out);
bool note_throttling(Reader& reader, const Object& pod, int64_t start, Explanation* out);
bool has_full_volume(Reader& reader, const Object& pod, int64_t start);

}  // namespace kubus::explanation
