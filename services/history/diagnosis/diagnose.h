// Finds what is wrong in a state: at most one finding for each subject. The subject of a Pod's
// trouble is its workload. Normal transients are no findings. Pure.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "services/history/diagnosis/finding.h"
#include "services/history/diagnosis/view.h"

namespace kubus::problems::v1 {
struct ProblemSpec;
}

namespace kubus::diagnosis {

// Returns the finding about an object of any kind. For a Pod, ReplicaSet or Job that belongs to a
// workload, it covers only that part.
std::optional<Finding> diagnose(View& view, const Object& subject);

// Returns the finding that the object has in the list of all problems: none for a part of a
// workload, and none that is a consequence of another.
std::optional<Finding> diagnose_for_list(View& view, const Object& subject);

// For a subject without a finding: returns a recent crash of a container, or the unplanned absence
// of a node that has just returned. Neither is a present fault, so no verdict depends on them.
std::optional<Finding> diagnose_restart(View& view, const Object& subject);

// Returns the list of all problems for a namespace, ordered by namespace, kind and name. `ns` "":
// for all namespaces and the cluster-scoped kinds.
std::vector<Finding> diagnose_all(View& view, std::string_view ns);

// The built-in kinds that diagnose_all() checks.
const std::vector<const schema::KindInfo*>& subject_kinds();
// Whether only a definition describes the kind. Its objects are subjects too.
bool is_custom(const schema::KindInfo& kind);
// False if the object of such a kind has no finding, whatever the time, and its status is settled.
// It may be empty.
bool may_have_finding(const Object& custom);

// Returns the key of the workload that the object is directly a part of.
std::optional<ObjectKey> owner_key(const Object& part);
// Follows `owner` for up to three steps, and returns the last key: the part's own if it has no
// owner. An empty object from `read` ends the walk at that key.
ObjectKey workload_key(
    Object part, const std::function<Object(const ObjectKey&)>& read,
    const std::function<std::optional<ObjectKey>(const Object&)>& owner = owner_key);
// Returns the workload of a Pod as "deployment/web", without reading another object.
std::string application_of(const Object& pod);
// Returns the workload that the object is a part of, such as a Pod's Deployment; else the object.
Object workload_of(View& view, const Object& object);
// Returns the uid of the workload that the object is directly a part of; "" if there is none.
std::string_view controller_uid(const Object& object);

// Returns the key of the Problem or ClusterProblem that records a subject's finding.
ObjectKey problem_key(const ObjectKey& subject);
// Returns the content of an object of either kind; may be null.
const problems::v1::ProblemSpec* spec_of(const Object& problem);

}  // namespace kubus::diagnosis
