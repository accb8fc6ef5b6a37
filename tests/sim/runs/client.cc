#include "tests/sim/runs/client.h"

#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <memory>
#include <utility>

#include "bus/kit/request_group.h"
#include "schemas/lib/codec/scalars.h"

namespace kubus::sim {
namespace {

namespace json = boost::json;
using releasing::Action;
using store::testing::Got;
using store::testing::StoreWorld;
using wire::Verb;

releasing::Step& add_step(Action action, const char* resource, const std::string& name,
                          releasing::Plan* plan) {
  releasing::Step& step = *plan->steps.emplace_back(std::make_unique<releasing::Step>());
  step.action = action;
  step.title = step.name = name;
  step.group = store::testing::kind(resource).group;
  step.resource = resource;
  step.namespace_ = "shop";
  step.is_public = true;
  return step;
}

wire::OperationT& add_operation(Verb verb, const char* resource, const std::string& name,
                                const std::string& text, releasing::Step* step) {
  wire::RequestT request = StoreWorld::request(verb, resource, "shop", name);
  wire::OperationT& op = *step->operations.emplace_back(std::move(request.operations[0]));
  op.field_manager = "kubus-compose";
  op.force = verb == Verb::Apply;
  if (verb == Verb::Apply) op.patch.assign(text.begin(), text.end());
  if (verb == Verb::Create) op.object = StoreWorld::encode(resource, store::testing::parse(text));
  return op;
}

Got create_as_bob(StoreWorld& world, const char* resource, const json::object& object,
                  const std::string& group) {
  wire::RequestT request = StoreWorld::request(Verb::Create, resource, "shop", "");
  request.operations[0]->object = StoreWorld::encode(resource, object);
  request.id = kit::id_in_group(kit::kNoUndoGroupPrefix + group);
  request.on_behalf_of = std::make_unique<wire::IdentityT>();
  request.on_behalf_of->user = "bob";
  request.on_behalf_of->groups = {"system:authenticated"};
  return world.call(std::move(request), "gateway");
}

}  // namespace

std::string release_name(int number) {
  return fmt::format("shop-{}", number);
}

releasing::Plan plan_for(Version version, const std::string& former_job) {
  constexpr int64_t kTimeoutSeconds = 300;
  const int number = version.number;
  releasing::Plan out;
  out.timeout_seconds = kTimeoutSeconds;
  out.snapshots = std::make_unique<wire::SnapshotOrderT>();
  out.snapshots->mark = "slow-" + release_name(number);
  out.snapshots->reason = "Release";
  add_step(Action::Snapshot, "persistentvolumeclaims", "data", &out);
  if (!former_job.empty()) {
    releasing::Step& removal = add_step(Action::Write, "jobs", "migrate", &out);
    removal.resource.clear();
    removal.may_be_gone = true;
    wire::OperationT& op = add_operation(Verb::Delete, "jobs", "migrate", "", &removal);
    op.precondition_uid = former_job;
    op.propagation = wire::Propagation::Background;
    releasing::Step& end = add_step(Action::AwaitEnd, "jobs", "migrate", &out);
    end.uid = former_job;
    end.pod_selector = "service=migrate";
  }
  add_operation(Verb::Apply, "jobs", "migrate",
                fmt::format(R"({{"apiVersion":"batch/v1","kind":"Job",
      "metadata":{{"name":"migrate","labels":{{"version":"{0}"}}}},"spec":{{"backoffLimit":0,"template":{{
      "metadata":{{"labels":{{"service":"migrate","version":"{0}"}}}},"spec":{{"nodeName":"n1",
      "terminationGracePeriodSeconds":0,"restartPolicy":"Never","containers":[{{"name":"c","image":"i"}}]}}}}}}}})",
                            number),
                &add_step(Action::Write, "jobs", "migrate", &out));
  releasing::Step& wait = add_step(Action::AwaitService, "jobs", "migrate", &out);
  wait.readiness = wire::Readiness::Completed;
  wait.pod_selector = "service=migrate";
  const std::string guard = fmt::format("apply-{}", number);
  releasing::Step& commit =
      add_step(Action::Write, version.guarded ? "guards" : "configmaps", guard, &out);
  add_operation(Verb::Apply, "configmaps", "code",
                fmt::format(R"({{"apiVersion":"v1","kind":"ConfigMap",
      "metadata":{{"name":"code","labels":{{"version":"{}"}}}}}})",
                            number),
                &commit);
  if (version.guarded) {
    add_operation(
        Verb::Create, "guards", "",
        fmt::format(R"({{"metadata":{{"name":"{}"}},"spec":{{"watchSeconds":20}}}})", guard),
        &commit);
  }
  return out;
}

json::array stage(StoreWorld& world, const std::string& name, const releasing::Plan& plan) {
  json::array out;
  for (const Buffer& part : releasing::parts_of(plan)) {
    const json::object object{{"metadata", json::object{{"generateName", name + "-"}}},
                              {"data", codec::base64(part)},
                              {"salt", "salt"}};
    const Got staged = create_as_bob(world, "stagedmanifests", object, "staging");
    out.push_back({{"name", staged.text("metadata.name")},
                   {"uid", staged.text("metadata.uid")},
                   {"digest", releasing::digest_of_part("salt", part)}});
  }
  return out;
}

Got submit(StoreWorld& world, const std::string& name, const json::array& staged,
           uint64_t planned_at) {
  const json::object spec{
      {"applications", json::array{"shop"}}, {"staged", staged}, {"plannedAt", planned_at}};
  return create_as_bob(world, "releases",
                       {{"metadata", json::object{{"name", name}}}, {"spec", spec}},
                       "slow-" + name);
}

}  // namespace kubus::sim
