// The filters in a Subscription's spec, for the store, which validates and authorizes them, and for
// the process that runs them. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "bus/kit/event_filter.h"
#include "schemas/lib/validation/validation.h"

namespace kubus::subscriptions {

inline constexpr std::string_view kActor = "subscriptions";
// A new value sends a sample.
inline constexpr std::string_view kTestAnnotation = "kubus.io/test";
// A new value makes its author the writer, like a change of the spec.
inline constexpr std::string_view kAdoptAnnotation = "kubus.io/adopt";
// On a Secret: who last changed the recipient in it while a Subscription used it, in the form of
// status.writer. Only the store writes it.
inline constexpr std::string_view kChosenByAnnotation = "kubus.io/recipient-chosen-by";
// On a Problem: the reason and the impact with which it opened. Only the store writes them. Without
// them, the spec hasn't changed since an earlier release ran the store.
inline constexpr std::string_view kFirstReasonAnnotation = "kubus.io/first-reason",
                                  kFirstImpactAnnotation = "kubus.io/first-impact";

const schema::KindInfo& kind();
// Returns whether the kind, which may be null, is Problem or ClusterProblem.
bool is_problem(const schema::KindInfo* kind);
// Returns whether the spec names the Problems of all namespaces, or ClusterProblems, whatever its
// other filters are. A heartbeat reports none.
bool reports_cluster_problems(const boost::json::object& spec);

// PATH=VALUE or PATH!=VALUE. A path leads through all elements of a list, or through those that
// [N] or [KEY=VALUE] select; one match is enough. An absent field equals "", 0 and false.
struct Condition {
  std::string path, value;
  bool negated = false;
  bool holds(const boost::json::value& object) const;
};

struct Filter {
  kit::EventFilter events;              // without kinds: all
  std::vector<std::string> namespaces;  // empty: all
  // In place of events.names if Problems are among the kinds: they match by their subject too.
  std::vector<std::string> subjects;
  std::vector<Condition> where;
  std::string by;  // not checked by matches()

  // Checks what `events` can't express.
  bool matches_rest(const kit::EventView& event) const;
  // Returns whether it selects Problems, and of each both the start and the end.
  bool has_whole_problems() const;
  // Returns whether it selects the Problems of all objects in that namespace.
  bool has_problems_of(std::string_view ns) const;
};

// `ns` is the Subscription's namespace. The result must not be used if there are errors.
Filter parse_filter(const boost::json::object& spec, std::string_view ns,
                    const schema::Registry& kinds, validation::FieldErrors* errors);

}  // namespace kubus::subscriptions
