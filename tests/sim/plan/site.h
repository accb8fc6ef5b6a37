// A simulated cluster with real kubelets, in which changes are planned and then made.
#pragma once

#include <boost/json/value.hpp>
#include <list>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "bus/kit/informer.h"
#include "services/history/inquiry/source.h"
#include "services/rehearsal/rehearse.h"
#include "tests/sim/cluster/cluster.h"

namespace kubus::sim {

using Operations = std::vector<plan::Operation>;

// Parses YAML in which $1, $2, … stand for the arguments. Throws if it is malformed.
boost::json::value yaml_value(std::string text, const std::vector<std::string>& arguments = {});

// `object` is "deployment/shop/web" or "node/n1". The body needs neither kind nor name.
plan::Operation creation(const std::string& object, const boost::json::value& body = {});
plan::Operation merge_patch(const std::string& object, const boost::json::value& body);
plan::Operation deletion(const std::string& object);

// What a change has done in the cluster.
struct Outcome {
  bool refused = false, drain_blocked = false;
  // Subjects of Problems, as "Deployment/shop/web". One that changes its reason for good opens too.
  std::map<std::string, std::string> opened;  // with the reason
  std::set<std::string> ended;
};

class Site : public inquiry::Source {
 public:
  // `quiet`: after that time without a change of Problems or Pods, the cluster is at rest.
  Site(uint64_t seed, int nodes, bus::Duration quiet, int controllers = 1);
  ~Site() override;

  // With all permissions.
  Result<kit::Answer> call(wire::RequestT request) override;
  const schema::Registry& kinds() const override { return admin_.kinds(); }
  int64_t now_ns() override { return ports_.clock.wall_ns(); }

  // Writes the operations as one request.
  Status write(const Operations& operations);
  void rest();
  Result<plan::Answer> plan(const plan::Question& question, const rehearsal::Asker& asker = {},
                            const rehearsal::Limits& limits = {});
  // Makes the change, and lets the cluster rest.
  Outcome make(const plan::Question& question);

  Cluster cluster;
  bool traces = false;  // prints the changes of Problems and Pods

 private:
  void drain(const plan::Question& question, Outcome* outcome);
  void note_change(const kit::Informer::Change& change, std::string_view detail);
  void on_problem(const kit::Informer::Change& change);

  bus::Duration quiet_;
  bus::Ports ports_;
  kit::Client admin_;
  std::list<kit::Informer> informers_;
  bus::Instant changed_;
  std::map<std::string, std::string> problems_, seen_;  // the reason by subject
};

}  // namespace kubus::sim
