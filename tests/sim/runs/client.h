// What `compose up` submits for a project with a migration, on a simulated store.
#pragma once

#include <string>

#include "services/history/releasing/plan.h"
#include "services/store/testing/store_fixture.h"

namespace kubus::sim {

struct Version {
  int number = 0;
  bool guarded = false;
};

std::string release_name(int number);
// Takes a snapshot of pvc/data, replaces job/migrate, awaits it, and commits configmap/code.
// `former_job`: the uid of the present Job; "" if there is none.
releasing::Plan plan_for(Version version, const std::string& former_job);

// The two requests of a client, as the user bob. The second returns the store's answer.
boost::json::array stage(store::testing::StoreWorld& world, const std::string& name,
                         const releasing::Plan& plan);
store::testing::Got submit(store::testing::StoreWorld& world, const std::string& name,
                           const boost::json::array& staged, uint64_t planned_at);

}  // namespace kubus::sim
