#include "agents/machine/commands/cluster/after_restore.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json/serialize.hpp>
#include <cerrno>
#include <cstdio>

#include "agents/machine/backups/machine_facts.h"
#include "agents/machine/backups/report.h"
#include "agents/machine/commands/cluster/other_machines.h"
#include "agents/machine/members/api_address.h"
#include "agents/machine/members/changes.h"
#include "agents/machine/settings/local_settings.h"
#include "agents/machine/setup/places.h"
#include "agents/machine/state/control_plane.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/credentials/ended.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/common/kinds/storage/kept.h"
#include "services/history/inquiry/data_loss.h"

namespace kubus::machine::commands {
namespace {

std::string restored_schedule_file(const Layout& layout) {
  return layout.dir + "/restored-schedule.json";
}

Status put_schedule(const Layout& layout, const boost::json::object& schedule) {
  auto session = Session::open(layout);
  auto cluster = session ? (*session)->get(settings::key()) : session.error();
  if (!cluster) return cluster.error();
  const boost::json::object spec = settings::spec_of(*cluster);
  boost::json::object patch;
  boost::json::array& all = make_array(make_object(patch, "spec"), kScheduleKey);
  for (const boost::json::value& other : array_in(spec, kScheduleKey)) {
    if (text_in(other, "destination") != text_in(schedule, "destination")) all.push_back(other);
  }
  all.push_back(schedule);
  // Session::call() would print that `keep` deletes backups, although the schedule had it before.
  auto answer = (*session)->await<Object>([&](auto done) {
    (*session)->client().merge_patch(settings::key(), boost::json::serialize(patch), {},
                                     std::move(done));
  });
  return answer ? Status() : answer.error();
}

}  // namespace

Status take_back_api_address(const Layout& layout, ClusterConfig* config, Claims* claims) {
  MachineFacts saved = read_machine_facts(read_or_empty(layout.restored_settings()));
  const std::string& address = saved.api_address;
  if (address.empty() || is_replicated(layout)) return {};
  Status s = check_api_address(address);
  // A machine that refuses the connection has the address too.
  if (s && (listens(address, saved.api_port) || errno != EHOSTUNREACH))
    s = Error(Code::kConflict, "another machine answers there");
  if (s && config->nodes_port == 0) s = accept_machines(kUsualNodesPort, config, claims);
  if (s && !exists(layout.pki("secrets.keys"))) s = Error(Code::kNotFound, "the keys are missing");
  if (s) s = prepare_first_member(layout, *config, address);
  std::string line = s ? "this machine holds the backup's --api-address " + address
                       : fmt::format(
                             "the backup's API had the shared address {0}, which isn't taken: {1}. "
                             "`kubus token create --control-plane --api-address {0}` sets it",
                             address, s.error().message);
  std::printf("  note       %s\n", printable(line).c_str());
  return s || !is_replicated(layout) ? Status() : s;
}

Status keep_restored_schedule(const Layout& layout) {
  return write_file(restored_schedule_file(layout), read_or_empty(layout.restored_settings()));
}

Status add_restored_schedule(const Layout& layout) {
  const std::string file = restored_schedule_file(layout);
  if (!exists(file)) return {};
  auto config = read_config(layout);
  if (!config) return config.error();
  const MachineFacts facts = read_machine_facts(read_or_empty(file));
  // A machine that has that destination keeps its own schedule.
  if (!facts.new_schedule.empty() &&
      text_in(facts.new_schedule, "destination") != config->backup_destination_name) {
    Status s = put_schedule(layout, facts.new_schedule);
    // Without a report, no Problem would show that no machine follows the schedule.
    if (s && !exists(layout.backup_schedule()))
      s = report_schedule(layout, schedule_of("", facts.new_schedule),
                          {facts.saved_at, facts.saved_at});
    if (!s) return s;
    fmt::print(
        "  note       the backup's schedule is restored; a machine follows it after `kubus backup "
        "--to DESTINATION --define {}`\n",
        printable(text_in(facts.new_schedule, "destination")));
  }
  return std::remove(file.c_str()) == 0 ? Status() : errno_error(file);
}

Status print_restored_state(const Layout& layout) {
  // A write is answered after the store's own, which delete the credentials that had ended.
  if (Status s = annotate_system(layout, {}); !s) return s;
  auto session = Session::open(layout);
  if (!session) return session.error();
  auto volumes = (*session)->list_all(schema::builtin_kind("", "persistentvolumes"), "", "", "");
  if (!volumes) return volumes.error();
  for (const Object& volume : volumes->items) {
    if (!storage::is_kept(volume) && !volume.terminating()) continue;
    inquiry::DataLoss loss = inquiry::loss_of_volume(volume, inquiry::fate_after_claim(volume));
    if (loss.destroys()) std::fprintf(stderr, "Data: %s\n", printable(loss.text()).c_str());
  }
  std::vector<std::string> admitted;
  for (const credentials::Holders& where : credentials::kHolders) {
    auto holders = (*session)->list_all(where.kind(), where.ns, "", where.fields);
    if (!holders) return holders.error();
    for (const Object& holder : holders->items)
      admitted.push_back(fmt::format("{} {}", where.word, printable(holder.name())));
  }
  if (!admitted.empty())
    fmt::print("  access     the restored cluster admits {}; remove those that must stay out\n",
               fmt::join(admitted, ", "));
  std::printf(
      "  access     service accounts and roles are those of the backup, also those that were "
      "deleted since\n");
  return {};
}

}  // namespace kubus::machine::commands
