// Makes a machine of the control plane follow the ClusterSettings, and writes root's choices into
// them. README.md has the steps. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "agents/machine/members/roster.h"
#include "agents/machine/settings/local_settings.h"
#include "agents/machine/settings/restart_watch.h"
#include "bus/kit/informer.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/kinds/settings/cluster_settings.h"

namespace kubus::machine {

struct SettingsKeeperEdges {
  // Returns the administrator's client, so that the history shows root's choices as a person's.
  std::function<Result<kit::Client*>()> as_root;
  std::function<void()> reload;  // the supervisor must read the files again
};

class SettingsKeeper {
 public:
  SettingsKeeper(bus::Ports ports, kit::Client& client, Layout layout, SettingsKeeperEdges edges);

 private:
  void tick();
  Status reconcile();
  Status save(const LocalSettings& next);
  void create();
  Status store_secret();
  void report_host_name();
  Status publish(const SettingKeys& keys);
  void patch(kit::Client& client, const char* part, boost::json::object fields,
             std::function<void()> then = {});
  kit::Client::Done<Object> awaited(std::function<void()> then);
  void warn_once(const Status& status);
  // Returns whether the status has that entry already; else it starts to write it.
  bool report(const SettingsDifference& difference, const char* state,
              const std::string& message = "");
  bool is_present(const std::string& machine) const;
  bool has_turn();
  Status follow(const SettingsDifference& difference);
  Status put_in_force(const LocalSettings& next);
  Status judge_trial();

  bus::Ports ports_;
  kit::Client& client_;
  Layout layout_;
  SettingsKeeperEdges edges_;
  kit::Informer informer_;
  std::optional<Roster> roster_;  // in a replicated control plane
  // As they were read for the present pass.
  LocalSettings local_;
  Object object_;
  std::string name_;

  bool waits_ = false;  // for an answer of the store
  Revision written_;
  bus::Instant retry_at_;
  std::string warning_;
  std::optional<RestartWatch> trial_;
  bool store_answers_ = false;  // since the components on trial have been stable
  // The values that have failed their trial. The next process tries them again.
  std::optional<SettingValues> failed_;
  std::string failure_;
  // The other machines that have the turn, since when, and when one of them last responded.
  std::string holders_;
  bus::Instant holders_since_, holder_seen_;
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::machine
