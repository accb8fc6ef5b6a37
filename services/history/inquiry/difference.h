// Compares the state at two revisions.
#pragma once

#include <boost/json/object.hpp>
#include <functional>
#include <string>
#include <vector>

#include "services/history/inquiry/fields.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/spans.h"

namespace kubus::inquiry {

struct Comparison {
  // Empty: every kind in `ns` except Events and Leases, as far as the reader may list it.
  std::vector<Selection> selections;
  std::string ns;  // "" : the entire cluster
  std::string labels, fields;
  bool with_secrets = false;  // otherwise their values are replaced
  Revision from, to;          // 0: before the first change
};

// Sets the two revisions. kBadRequest: they are in the wrong order.
Status resolve_points(Source& source, const NamedPoint& from, const NamedPoint& to,
                      Comparison* comparison, Notes* notes);

struct ObjectChange {
  char sign = '~';  // '+' added, '-' deleted, '~' modified
  Object object;
  std::vector<FieldChange> fields;  // of a modification
};

// Replaces the values of a confidential object's fields, except those of its metadata.
void hide_confidential_changes(std::vector<FieldChange>* changes);

// Reports each difference, kind by kind. kNotFound: no named object existed at either point.
Status compare_states(Source& source, const Comparison& comparison,
                      const std::function<void(const ObjectChange&)>& report, Notes* notes);

// Returns change, group, resource, namespace, name and, for a modification, fields.
boost::json::object change_json(const ObjectChange& change);

}  // namespace kubus::inquiry
