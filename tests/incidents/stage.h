// The cluster of one incident: the store, scheduler, controllers and three kubelets that ship, in
// simulated time.
#pragma once

#include <random>

#include "bus/kit/kind_follower.h"
#include "services/common/kinds/calls/figures.h"
#include "services/history/inquiry/source.h"
#include "tests/incidents/machine.h"

namespace kubus::incidents {

// A client whose calls run the world until they are answered.
class Session : public inquiry::Source {
 public:
  // `user` "": the client's own actor.
  Session(bus::sim::World& world, bus::Clock& clock, kit::Client& client, std::string user = "",
          std::string group = "")
      : world_(world),
        clock_(clock),
        client_(client),
        user_(std::move(user)),
        group_(std::move(group)) {}
  Result<kit::Answer> call(wire::RequestT request) override;
  const schema::Registry& kinds() const override { return client_.kinds(); }
  int64_t now_ns() override { return clock_.wall_ns(); }

 private:
  bus::sim::World& world_;
  bus::Clock& clock_;
  kit::Client& client_;
  std::string user_, group_;
};

class Stage {
 public:
  // `images`: the programs, by the name of their image. It must outlive the stage.
  Stage(uint64_t seed, const json::object& images);
  ~Stage();

  // Runs the cluster and its containers for a second.
  void tick();
  Session as(const std::string& user, const std::string& group = "system:masters");
  // Exports the history, and calls `read` with a replay of the export.
  void with_export(bool with_output, const std::function<void(inquiry::Source&)>& read);

  // Finds a kind by a word like "deployment".
  const schema::KindInfo& kind(const std::string& word);
  // Both read from a cache, which the first call for a kind fills. Null: there is no such object.
  json::value find(const ObjectKey& key);
  std::vector<Object> all(const schema::KindInfo& kind);

  const std::vector<std::unique_ptr<Machine>>& machines() const { return machines_; }
  int64_t now_seconds() const { return ports_.clock.wall_seconds(); }

  Facts facts;
  Rewrites output;                       // of each error that a program prints
  std::optional<std::mt19937_64> noise;  // chooses the calls that get a background error

  struct Line {
    int64_t time;
    std::string pod, text;
  };
  std::vector<Line> lines;  // that the programs have printed
  std::map<std::pair<int64_t, std::string>, calls::Figures> calls;  // by time and namespace

 private:
  kit::Informer& informer(const schema::KindInfo& kind);

  const json::object& images_;
  std::string directory_;
  bus::sim::World world_;
  bus::Ports ports_;
  kit::Client gateway_, admin_;
  kit::KindFollower kinds_;
  std::map<uint16_t, kit::Informer> informers_;
  std::shared_ptr<void> store_, scheduler_, controllers_;
  std::vector<std::unique_ptr<Machine>> machines_;
};

}  // namespace kubus::incidents
