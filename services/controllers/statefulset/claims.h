// When claims of a StatefulSet are created or grow, and who owns them: with an owner, they are
// deleted after it. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "schemas/lib/object.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::controllers::statefulset {

struct ClaimChange {
  Object claim;
  std::string patch;
};

// Returns the bound claims of the set's ordinals that are smaller than their template, each with a
// patch that requests its size.
std::vector<ClaimChange> undersized_claims(const Object& set, const boost::json::object& value,
                                           const storage::Objects& claims);

class ClaimPlan {
 public:
  // `find` returns the claim of that name, its metadata at least.
  ClaimPlan(const Object& set, const boost::json::object& value,
            std::function<Object(const std::string& name)> find);

  // Returns whether the claims of an ordinal exist, so that its Pod can be created. Creates those
  // that are missing.
  bool ready_for_pod(int64_t ordinal);
  // Changes the owners of the claims of an existing Pod by
  // spec.persistentVolumeClaimRetentionPolicy. `excess`: the Pod is to be deleted by scaling down.
  // Returns false if something has to change first.
  bool keep_owners(int64_t ordinal, const Object& pod, bool excess);

  std::vector<boost::json::object> take_created() { return std::move(create_); }
  std::vector<ClaimChange> take_changes() { return std::move(changes_); }

 private:
  const Object& set_;
  const boost::json::object& value_;
  std::function<Object(const std::string&)> find_;
  bool deleted_with_set_, deleted_with_pod_;
  std::vector<boost::json::object> create_;
  std::vector<ClaimChange> changes_;
};

}  // namespace kubus::controllers::statefulset
