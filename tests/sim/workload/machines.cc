// An administrator of machines: runs their keepers, changes Users, orders upgrades, and causes the
// faults that only keepers have.
#include <fmt/format.h>

#include <boost/json/serialize.hpp>

#include "agents/machine/upgrade/order.h"
#include "tests/sim/checkers/keeper_rules.h"
#include "tests/sim/workload/user.h"

namespace kubus::sim {
namespace {

class MachineAdministrator : public User {
 public:
  MachineAdministrator(Stage& stage, const Step& step)
      : User(stage, "user-machines", step),
        keepers_(stage.cluster),
        rules_(stage.cluster, keepers_, stage.story) {
    start();
  }

  void stop() override {
    User::stop();
    for (auto* machines : {&keepers_.plane(), &keepers_.nodes()}) {
      for (KeptMachine& m : *machines) {
        m.disk.writes_left = -1;
        m.crashes_at_signal = false;
      }
    }
  }

  void check_end() override {
    rules_.check_end();
    for (const Object& node : stage_.chronicle.all("nodes")) {
      if (node.annotation(machine::kUpgradeOrder))
        stage_.story.wrong("upgrades", std::string(node.name()) + " ignores its order");
    }
    for (int i = 0; i < kUsers; ++i) {
      std::optional<Result<Object>> user;
      get(user_key(i), [&](const Result<Object>& answer) { user = answer; });
      stage_.cluster.world.run_until([&] { return user.has_value(); });
      check_user(user_key(i).name, *user ? (*user)->field("spec.passwordHash").value_or("?") : "");
    }
  }

 private:
  static constexpr int kUsers = 4;

  static ObjectKey user_key(uint64_t number) {
    return key("kubus.io", "users", "", fmt::format("program-{}", number));
  }

  // `hash`: "" if the user doesn't exist.
  void check_user(const std::string& name, const std::string& hash) {
    std::string line = fmt::format(R"(user: "user:{}", password: "{})", name, hash);
    for (const KeptMachine& m : keepers_.plane()) {
      for (const std::string& path : {m.layout.bus_config(), m.layout.nodes_bus_config()}) {
        auto text = read_file(path);
        if (!text || (text->find(line) == std::string::npos) != hash.empty())
          stage_.story.wrong("users", "a bus server of " + m.name + " is wrong about " + name);
      }
    }
  }

  void act() override {
    auto& machines = keepers_.nodes().empty() || ports_.random.below(3) > 0 ? keepers_.plane()
                                                                            : keepers_.nodes();
    KeptMachine& m = machines[ports_.random.below(machines.size())];
    uint64_t choice = ports_.random.below(10);
    bool fills = choice == 0;
    m.disk.writes_left = fills ? static_cast<int>(ports_.random.below(4)) : -1;
    if (fills) return stage_.story.log(name_, "the disk of " + m.name + " fills up");
    if (choice == 1) {
      m.crashes_at_signal = true;
    } else if (m.member != nullptr) {
      change_user(user_key(ports_.random.below(kUsers)));
    } else {
      patch(machine::node_key(m.name),
            fmt::format(R"({{"metadata":{{"annotations":{{"{}":"{}"}}}}}})", machine::kUpgradeOrder,
                        ++changes_));
    }
  }

  void change_user(const ObjectKey& user) {
    boost::json::object object;
    object["metadata"].emplace_object()["name"] = user.name;
    object["spec"] = {{"may", boost::json::array{"watch:pods"}},
                      {"passwordHash", fmt::format("$2b$04${:053}", ++changes_)}};
    if (!stage_.chronicle.state().contains(user)) return create("kubus.io", "users", "", object);
    if (ports_.random.below(2) == 0) return remove(user);
    patch(user, boost::json::serialize(object));
  }

  Keepers keepers_;
  KeeperRules rules_;
  int changes_ = 0;
};

}  // namespace

std::unique_ptr<User> make_machine_administrator(Stage& stage, const Step& step) {
  return std::make_unique<MachineAdministrator>(stage, step);
}

}  // namespace kubus::sim
