// The administrator of a simulated cluster, who uses the CLI's own code. Virtual time passes while
// a call waits for its answer. All objects are in the namespace `default`, or in none.
#pragma once

#include <boost/json/value.hpp>
#include <memory>
#include <string>
#include <vector>

#include "cli/command/session.h"
#include "services/history/undo/plan.h"
#include "tests/sim/cluster/cluster.h"

namespace kubus::sim::pools {

class Person {
 public:
  explicit Person(Cluster& cluster);

  // `word` is a kind as in `kubus get`. Both throw unless the store answers.
  std::vector<Object> list(std::string_view word);
  Object find(std::string_view word, const std::string& name);  // empty if there is none

  Result<Object> create(std::string_view word, const boost::json::value& object);
  Status patch(const Object& object, const std::string& merge_patch);
  Status remove(const Object& object);

  // Takes the snapshots of a release, and applies the Deployment as that field manager. Returns the
  // revision.
  Result<uint64_t> release(const boost::json::value& deployment, const std::string& manager);
  // Whether `kubus undo REVISION` says that --with-data would return files.
  bool is_offered_data(uint64_t revision);
  // Does what `kubus undo REVISION --with-data` does, up to its wait for the reverts.
  Result<undo::UndoPlan> undo_with_data(uint64_t revision, bool dry_run);

 private:
  std::unique_ptr<machine::Session> session_;
};

}  // namespace kubus::sim::pools
