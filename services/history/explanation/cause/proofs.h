// What the explanations of stuck.h, of operators and of webhooks share.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/phrases.h"
#include "services/history/explanation/cause/cause.h"
#include "services/history/explanation/record/changes.h"
#include "services/history/explanation/record/scene.h"

namespace kubus::explanation {

// Returns "spec" or "status"; empty for an empty Object.
boost::json::object section_of(const Object& object, std::string_view name);
// Returns the spec of a Pod or of a workload's template.
boost::json::object pod_spec_in(const Object& workload);
// Returns the Events of a namespace that match a field selector, oldest first.
std::vector<Object> events_matching(Reader& reader, const std::string& ns,
                                    const std::string& fields);

using PathParts = std::initializer_list<std::string_view>;
// Keeps the fields whose paths contain one of the parts, and drops edits without such a field.
std::vector<Change> touching(std::vector<Change> changes, PathParts parts);

// Makes the change the cause, in place of any other. Its undo heals, unless it created the subject.
Repair convict(Change change, Certainty certainty, std::string evidence, Explanation* out);
// Lists the edits and deletions among the changes without blame.
void list_unblamed(std::vector<Change> changes, Explanation* out);
// Repeats the check, and convicts the change without which it passes, if there is one.
Repair prove(Reader& reader, const Check& check, const std::vector<Change>& changes,
             Explanation* out);

enum class Progress : uint8_t { kOnePod, kAllPods };
// Whether the workload's status counted Pods of its latest template as ready, after the change and
// up to `to`. Also true if the history doesn't show it.
bool may_have_worked(Reader& reader, const ObjectKey& workload, const Change& change,
                     Progress progress, Revision to = {});

}  // namespace kubus::explanation
