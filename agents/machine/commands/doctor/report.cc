#include "agents/machine/interface/local_cluster.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <time.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <filesystem>

#include "agents/machine/backups/ledger.h"
#include "agents/machine/backups/saved_keys.h"
#include "agents/machine/commands/cluster/stale_copies.h"
#include "agents/machine/commands/doctor/checks.h"
#include "agents/machine/commands/doctor/providers.h"
#include "agents/machine/commands/doctor/webhooks.h"
#include "agents/machine/commands/doctor/wireguard.h"
#include "agents/machine/join/membership.h"
#include "agents/machine/members/health.h"
#include "agents/machine/rotation/procedure.h"
#include "agents/machine/settings/choices.h"
#include "agents/machine/setup/private_network.h"
#include "agents/machine/state/defaults.h"
#include "agents/machine/state/trial.h"
#include "agents/machine/supervisor/supervisor.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/schema/registry.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/backups/consistency.h"
#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::machine::commands {
namespace {

void add_to_report(const Check& check, DoctorReport* report) {
  constexpr size_t kMaxShown = 10;
  auto line = [&](std::string_view verdict, std::string_view subject, std::string text) {
    // Messages of objects must not control the terminal.
    std::replace_if(
        text.begin(), text.end(), [](unsigned char c) { return c < ' '; }, ' ');
    report->text += fmt::format("{:<8} {:<14} {}\n", verdict, subject, text);
  };
  size_t count = check.problems.size();
  if (count == 0 && check.warnings.empty()) line("ok", check.subject, check.summary);
  for (const Finding& warning : check.warnings) {
    line("warning", check.subject, warning.what);
    line("", "", "remedy: " + warning.remedy);
  }
  for (size_t i = 0; i < std::min(count, kMaxShown); ++i) {
    line("PROBLEM", check.subject, check.problems[i].what);
    line("", "", "remedy: " + check.problems[i].remedy);
  }
  if (count > kMaxShown)
    line("PROBLEM", check.subject, fmt::format("and {} more", count - kMaxShown));
  report->problems += count;
}

Check check_members(Session& session) {
  Roster roster(session.host().ports(), session.client().subjects());
  session.run_until([&] { return roster.complete(); });
  Check out{"members", member_problems(roster), std::to_string(roster.listed().size()) + " vote"};
  out.lacks_majority = roster.leader() == nullptr;
  for (Finding& risk : member_risks(roster)) out.problems.push_back(std::move(risk));
  for (Finding& other : find_other_keys(session)) out.problems.push_back(std::move(other));
  return out;
}

Finding finding_of_brake(const boost::json::object& brake) {
  auto text = [&](std::string_view name) { return std::string(brake.at(name).as_string()); };
  std::string writers;
  for (const boost::json::value& writer : brake.at("writers").as_array())
    writers += (writers.empty() ? "" : ", ") + std::string(writer.as_string());
  std::string target = text("target"), ns = text("namespace");
  std::string command = (target.empty() ? "events --since 10m" : "history " + target) +
                        (ns.empty() ? "" : " -n " + ns);
  return {fmt::format("{}: {}; slowed down, {:.0f} writes refused", writers, text("what"),
                      usage::number_in(brake, "refused")),
          "`kubus " + command +
              "` shows what changes; correct or delete the object, or report the "
              "fault with `kubus support-bundle`"};
}

// Reports the writers that the store slows down. A store that doesn't answer is reported elsewhere.
std::optional<Check> check_writes(Session& session) {
  constexpr std::chrono::seconds kTimeout{2};
  auto stats = request_stats(session, "store", {"0"}, kTimeout);
  if (!stats || stats->empty()) return std::nullopt;
  Check out{"writes", {}, "nothing writes without end"};
  for (const boost::json::value& brake : array_in(stats->begin()->second, "braked"))
    out.problems.push_back(finding_of_brake(brake.as_object()));
  return out;
}

// agents/kubelet/storage/moves/README.md describes the mark that a move leaves.
Finding finding_of_lost_directory(const std::string& kubelet, const std::string& dir,
                                  const std::string& name) {
  const std::string path = dir + name;
  const bool pooled = storage::is_pool_path(path);
  const std::string file =
      fmt::format("{}/volumes/{}{}.kubus-mark", kubelet, pooled ? "pool@" : "", name);
  boost::system::error_code ignored;
  const boost::json::value mark = boost::json::parse(read_or_empty(file), ignored);
  if (string_in(mark, "state") != "outdated") {
    return {fmt::format("{} has lost its directory", name),
            fmt::format("move a copy to {0}; to start empty, `mkdir -m 777 {0}`", path)};
  }
  const std::string target = string_in(mark, "target");
  const std::string newer = (flag_in(mark, "toPool") ? "/pool/volumes/" : "/volumes/") + name;
  // A Pod starts as soon as the directory exists, so the copy gets its name last.
  auto copy_from = [&](const std::string& place) {
    return fmt::format(
        "`{0}rsync -aHAXS --numeric-ids --delete {1}/ {2}.copy && sync -f {2}.copy && mv -T "
        "{2}.copy {2}`",
        pooled ? "btrfs subvolume create " + path + ".copy && " : "", place + newer, path);
  };
  if (flag_in(mark, "inPlace")) {
    return {fmt::format("the files of {} were moved to another class", name),
            "once their containers have ended, run this here as root: " + copy_from(kubelet)};
  }
  return {fmt::format("the files of {} were moved to node {}", name, target),
          fmt::format("once their containers on {0} have ended, run this here as root, with the "
                      "address and the state directory of {0}: {2}. If {0} has joined "
                      "again since the restore, the directory there is {1}{3}N, with the highest N",
                      target, name, copy_from("ADDRESS:STATE/kubelet"), kStaleInfix)};
}

// Compares the directories in one of volume_folders() with the PersistentVolumes.
void report_volumes(Session& session, const ClusterConfig& config, const std::string& dir,
                    DoctorReport* report) {
  if (config.node.empty()) return;
  // A node may list only its own.
  std::string labels = config.joined() ? fmt::format("{}={}", storage::kHostname, config.node) : "";
  auto volumes = session.list_all(schema::builtin_kind("", "persistentvolumes"), "", labels, "");
  if (!volumes) return;  // reported by other checks
  const bool of_pool = storage::is_pool_path(dir);
  auto directories = volume_directories(dir);
  if (!directories) return;
  std::set<std::string>& names = *directories;
  std::erase_if(names, [](const auto& name) { return name.find(kStaleInfix) != name.npos; });
  storage::DirectorySurvey found = storage::survey_directories(names, volumes->items, config.node);
  Check out{"volumes",
            {},
            fmt::format("{} {}", names.size(), of_pool ? "in the pool" : "on this machine")};
  for (const std::string& name : found.lost) {
    if (storage::is_pooled(*std::ranges::find(volumes->items, name, &Object::name)) == of_pool)
      out.problems.push_back(finding_of_lost_directory(session.layout().kubelet(), dir, name));
  }
  // No problem: the policy Retain leaves them on purpose.
  if (!found.unowned.empty()) {
    out.summary += fmt::format("; retained, or newer than a restored backup, in {}: {}", dir,
                               fmt::join(found.unowned, ", "));
  }
  add_to_report(out, report);
}

// Only a machine that takes backups has a ledger.
void report_saved_keys(Session& session, DoctorReport* report) {
  if (read_ledgers(session.layout()).empty() && !exists(session.layout().backup_schedule())) return;
  auto saved = are_keys_saved(session);
  if (!saved) return;
  Check out{"keys", {}, "saved"};
  if (!*saved)
    out.warnings.push_back(
        {std::string(kKeysNotSaved) + ", and the backups need them", kHowToSaveKeys});
  add_to_report(out, report);
}

// For a database's files, the claim has a Problem instead.
void report_changed_files(Session& session, DoctorReport* report) {
  auto claims = session.list_all(schema::builtin_kind("", "persistentvolumeclaims"), "", "", "");
  if (!claims) return;  // reported by other checks
  Check out{.subject = "backups"};
  for (const Object& claim : claims->items) {
    if (claim.annotation(backups::kChangedAnnotation) != "files") continue;
    out.warnings.push_back(
        {fmt::format("files of pvc/{} in {} changed while its last backup copied them",
                     claim.name(), claim.ns()),
         backups::remedy_for_changes(backups::Database::kNone)});
  }
  if (!out.warnings.empty()) add_to_report(out, report);
}

// No warning, because an administrator may have chosen them.
void report_defaults(const ClusterConfig& config, DoctorReport* report) {
  std::vector<std::string_view> names;
  for (const NewDefault* one : lacking_defaults(config)) names.push_back(one->option);
  if (names.empty()) return;
  const std::string summary =
      fmt::format("lacks {} of a new cluster; see `kubus defaults`", fmt::join(names, ", "));
  add_to_report({"defaults", {}, summary}, report);
}

}  // namespace

DoctorReport examine(const Layout& layout, const ClusterConfig& config) {
  DoctorReport out;
  bool silent = false;
  for (const Check& check : check_directory(layout, config, ::time(nullptr))) {
    add_to_report(check, &out);
    silent |= check.store_is_silent || (check.subject == "connection" && !check.problems.empty());
  }
  if (!is_trial(layout)) report_defaults(config, &out);
  Check stale{.subject = "volumes", .warnings = stale_copy_warnings(layout, config)};
  if (!stale.warnings.empty()) add_to_report(stale, &out);
  bool runs = lock_owner(layout.lock()) != 0;
  if (runs && !config.ingress_address.empty())
    add_to_report(check_ingress_address(layout, config), &out);
  if (silent && runs) add_to_report(check_answers(layout, config, nullptr, false), &out);
  if (silent || (!runs && !config.joined())) return out;
  auto session = config.joined() ? open_as_node(layout, config) : Session::open(layout);
  if (!session) {
    add_to_report(
        {"credentials", {{session.error().message, "`kubus up --restart` creates missing ones"}}},
        &out);
    return out;
  }
  bool has_majority = true;
  if (!config.joined() && is_replicated(layout)) {
    const Check members = check_members(**session);
    add_to_report(members, &out);
    has_majority = !members.lacks_majority;
  }
  if (runs) {
    Check answers = check_answers(layout, config, session->get(), has_majority);
    add_to_report(answers, &out);
    if (answers.store_is_silent && !is_replicated(layout)) return out;
  }
  auto check_node = [&] {
    for (const std::string& folder : volume_folders(layout))
      report_volumes(**session, config, folder, &out);
    if (runs && uses_wireguard(config)) add_to_report(check_wireguard(**session, config), &out);
    if (runs && has_majority && !config.node.empty())
      add_to_report(check_pod_network(**session, config), &out);
  };
  if (config.joined()) {
    check_node();
    return out;
  }
  (*session)->ask_for_kinds();  // custom objects are checked too
  std::vector<Check> checks = check_objects(**session);
  for (const Check& check : checks) {
    // Without a majority no component can renew its Lease.
    if (has_majority || check.subject != "control plane") add_to_report(check, &out);
  }
  if (checks.back().subject != "store") check_node();
  report_saved_keys(**session, &out);
  if (checks.back().subject != "store") report_changed_files(**session, &out);
  Check shared{.subject = "settings"};
  if (checks.back().subject != "store" && !is_trial(layout))
    shared.warnings = settings_not_in_force(**session);
  if (!shared.warnings.empty()) add_to_report(shared, &out);
  if (auto providers = check_providers(layout, config)) add_to_report(*providers, &out);
  auto writes = check_writes(**session);
  if (writes) add_to_report(*writes, &out);
  if (auto webhooks = writes ? check_webhooks(**session) : std::nullopt)
    add_to_report(*webhooks, &out);
  return out;
}

}  // namespace kubus::machine::commands
