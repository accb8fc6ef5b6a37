#include "agents/machine/commands/cluster/trial.h"

#include <fmt/format.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "agents/machine/backups/machine_facts.h"
#include "agents/machine/backups/names.h"
#include "agents/machine/backups/saved_keys.h"
#include "agents/machine/backups/verify.h"
#include "agents/machine/commands/cluster/readiness.h"
#include "agents/machine/commands/cluster/starting.h"
#include "agents/machine/commands/cluster/trial_objects.h"
#include "agents/machine/interface/local_cluster.h"
#include "agents/machine/setup/leftovers.h"
#include "agents/machine/setup/places.h"
#include "agents/machine/setup/prepare.h"
#include "agents/machine/setup/trial_network.h"
#include "agents/machine/state/settings.h"
#include "agents/machine/state/trial.h"
#include "agents/machine/supervisor/background.h"
#include "agents/machine/supervisor/environment.h"
#include "agents/machine/supervisor/supervisor.h"
#include "schemas/images/v1/images_generated.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/range_list.h"
#include "schemas/lib/base/replaced.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/pool/pool.h"
#include "services/common/host/os/mounts.h"
#include "services/common/host/os/programs.h"
#include "services/common/kinds/storage/pool_room.h"
#include "services/history/records/file/file.h"

namespace kubus::machine::commands {
namespace {

Status check_trial_options(const TrialOptions& options) {
  if (::geteuid() != 0)
    return Error(Code::kForbidden, "a trial needs root; `kubus backup verify` doesn't");
  for (const std::string& range : options.allowed) {
    if (!ip::parse_networks(range) || range.find_first_not_of("0123456789./") != std::string::npos)
      return Error(Code::kBadRequest,
                   "--allow takes an IPv4 range such as 192.0.2.7/32, not " + printable(range));
  }
  for (const std::string& image : options.images) {
    if (!exists(image)) return Error(Code::kBadRequest, "--image: there is no file " + image);
  }
  ClusterConfig unused;
  auto applied = apply_options(*options.settings, &unused);
  return applied ? Status() : Status(applied.error());
}

// Deletes nothing but an earlier trial.
Status take_directory(const Layout& layout, const TrialOptions& options) {
  std::error_code code;
  if (exists(layout.dir) && !std::filesystem::is_empty(layout.dir, code)) {
    if (!is_trial(layout))
      return Error(
          Code::kConflict,
          layout.dir + " has files that aren't a trial's; name a new directory with --state");
    if (lock_owner(layout.lock()) != 0)
      return Error(Code::kConflict,
                   "a trial is running there; `kubus down --state " + layout.dir + "` ends it");
    if (!options.replace)
      return Error(Code::kConflict, layout.dir + " has an earlier trial; --replace deletes it");
    for (const std::string& path : {options.backup, options.keys}) {
      if (path.starts_with(layout.dir + "/"))
        return Error(Code::kConflict, path + " would be deleted with the earlier trial");
    }
    // Its containers outlive a supervisor that was killed.
    if (exists(layout.config())) {
      if (auto down = output_of_program({find_program("kubus"), "down", "--state", layout.dir});
          !down)
        return down.error();
    }
    if (Status s = remove_outside_mounts(layout.dir); !s) return s;
  }
  constexpr int kPrivate = 0700;
  if (Status s = make_directories(TrialFiles(layout).dir, kPrivate); !s) return s;
  if (Status s = write_file(TrialFiles(layout).marker(), ""); !s) return s;
  // Only the keys that decrypt. With the real CA, the real machines and the trial would trust each
  // other.
  return add_earlier_keys(options.keys, layout.pki(""));
}

// Returns the settings of the backup, without those that lead outside.
Result<ClusterConfig> restore_objects(const Layout& layout, const std::string& archive,
                                      const std::string& keys, bool has_manifest) {
  auto reader = archive::FileReader::open(archive);
  if (!reader) return reader.error();
  MachineFacts facts = read_machine_facts((*reader)->header().settings);
  if (Status s = check_secrets_key(facts, keys, keys); !s) return s.error();
  if (facts.with_volumes && !has_manifest)
    return Error(Code::kInvalid,
                 "the files of the backup's claims need its .volumes.json, which isn't beside it");
  auto restored =
      output_of_program({find_program("kubus-store"), "--state", layout.store(), "--secrets-keys",
                         layout.pki("secrets.keys"), "--restore", archive, "--quiet"});
  if (!restored) return restored.error();
  ClusterConfig c;
  if (auto taken = take_restored_settings(layout, &c); !taken) return taken.error();
  take_registries((*reader)->header().settings, &c);
  c.name = (*reader)->header().cluster;
  c.node = "trial-" + layout.id();
  c.listen = c.address = trial_address(layout);
  c.network = ClusterConfig().network;
  c.schedulable = c.low_ports = c.free_dns_port = c.disk_limits_by_size = true;
  c.hollow = c.hollow_windows = 0;
  c.stream = false;
  c.load_balancer_range = c.cloud_provider = c.ingress_address = "";
  c.load_balancer_on_nodes = true;
  constexpr int kAllNodesPods = 250;  // as many as a node's range has addresses for
  c.max_pods = kAllNodesPods;
  return c;
}

// From 83 %, a node on the same disk deletes the kept files of deleted claims, and then evicts
// Pods.
Status check_room(const Layout& layout, uint64_t needed) {
  constexpr uint64_t kMiB = 1 << 20, kSpareShare = 5, kNegligibleShare = 200;
  std::error_code ignored;
  auto disk = std::filesystem::space(layout.dir, ignored);
  uint64_t spare = disk.capacity / kSpareShare;
  if (needed < disk.capacity / kNegligibleShare || needed + spare <= disk.available) return {};
  return Error(Code::kUnavailable,
               fmt::format("the trial needs {} MiB, and the disk of {} must keep {} MiB, but has "
                           "{} MiB free; name another disk with --state",
                           needed / kMiB, layout.dir, spare / kMiB, disk.available / kMiB));
}

// containerd keeps an image both packed and unpacked.
constexpr uint64_t kUnpacked = 4;

Result<uint64_t> bytes_of_claims(Session& session, const BackupDestination& destination,
                                 const BackupManifest& manifest, const BackupKey& key) {
  uint64_t needed = 0;
  std::optional<Repositories> repositories;
  for (const SavedClaim& claim : manifest.claims) {
    if (claim.snapshot.empty()) continue;
    if (!repositories) {
      auto listed = Repositories::list(session, destination,
                                       claim.repository.substr(0, claim.repository.find('/')));
      if (!listed) return listed.error();
      repositories.emplace(*std::move(listed));
    }
    // The restore of a damaged claim says more.
    if (auto bytes = repositories->restored_bytes(claim, key))
      needed += *bytes * (claim.of_images() ? kUnpacked + 1 : 1);
  }
  return needed;
}

uint64_t bytes_of_images(const TrialOptions& options) {
  uint64_t needed = 0;
  std::error_code ignored;
  for (const std::string& image : options.images)
    needed += kUnpacked * std::filesystem::file_size(image, ignored);
  return needed;
}

// Returns the archive's path, and sets the settings. It only reads at the destination.
Result<std::string> load_backup(const Layout& layout, const TrialOptions& options,
                                ClusterConfig* config, bool* has_files) {
  if (Status s = check_room(layout, bytes_of_images(options)); !s) return s.error();
  std::unique_ptr<Session> session = Session::without_cluster(layout);
  auto path = resolve_backup(*session, options.backup);
  if (!path) return path;
  auto take = [&](const Result<ClusterConfig>& restored) -> Result<std::string> {
    if (restored) *config = *restored;
    return restored ? path : restored.error();
  };
  if (path->starts_with('/') && !exists(manifest_name(*path)))
    return take(restore_objects(layout, *path, options.keys, false));
  auto [root, name] = split_path(*path);
  auto destination = BackupDestination::open(*session, root);
  auto archive = destination ? destination->download(name) : destination.error();
  if (!archive) return archive;
  auto manifest = fetch_manifest(*destination, name);
  if (!manifest && manifest.error().code != Code::kNotFound) return manifest.error();
  *has_files = static_cast<bool>(manifest);
  auto keys = backup_keys_from(layout.pki(""), *archive);
  if (const BackupKey* key =
          manifest && keys ? find_backup_key(*keys, manifest->key_id) : nullptr) {
    auto bytes = bytes_of_claims(*session, *destination, *manifest, *key);
    if (Status s = bytes ? check_room(layout, *bytes + bytes_of_images(options)) : bytes.error();
        !s)
      return s.error();
  }
  return take(restore_objects(layout, *archive, options.keys, *has_files));
}

// This machine's own cluster has the settings that work here, so they replace those of the backup.
// The command's options replace both.
Status adapt_registries(const Layout& layout, const TrialOptions& options, ClusterConfig* config) {
  const Layout live = layout_of("");
  if (const auto own = read_config(live)) {
    for (const auto list : {&ClusterConfig::registry_mirrors, &ClusterConfig::registry_cas,
                            &ClusterConfig::plain_http_registries}) {
      if (!((*own).*list).empty()) config->*list = (*own).*list;
    }
  }
  if (auto applied = apply_options(*options.settings, config); !applied) return applied.error();
  // containerd uses no proxy for loopback, which would be the trial's own. For the relay in the
  // machine's network, 0.0.0.0 means the same.
  for (std::string& mirror : config->registry_mirrors) {
    for (const char* host : {"=http://127.0.0.1:", "=http://localhost:"})
      mirror = replaced(mirror, host, "=http://0.0.0.0:");
  }
  const auto passwords = read_file(live.kubelet() + "/config.json");
  if (!passwords) return {};
  if (Status s = make_directories(layout.kubelet()); !s) return s;
  return write_file(layout.kubelet() + "/config.json", *passwords, kSecretMode);
}

// In the trial's network.
Status start_trial(const Layout& layout, ClusterConfig* config) {
  Claims claims;
  Status s = choose_places({.pod_cidr = config->pod_cidr, .service_cidr = config->service_cidr},
                           config, &claims);
  if (s) s = choose_queues_port(config, &claims);
  if (s) s = choose_stream_port(config, &claims);
  config->ingress = false;
  if (s) (void)choose_ingress({}, config, &claims);  // without haproxy it stays off
  if (s) s = check_ready(*config, layout);
  if (s)
    s = prepare(*config, layout,
                Session::without_cluster(layout)->host().ports().clock.wall_seconds());
  return s ? start_supervisor(layout) : s;
}

// Imported images aren't in a backup.
Status import_images(Session& session, const std::string& node, const TrialOptions& options) {
  for (const std::string& image : options.images) {
    if (Status s = options.import_images(session, image); !s) return s;
  }
  auto images = session.list_all(schema::builtin_kind("kubus.io", "images"), "", "", "");
  if (!images) return images.error();
  for (const Object& image : images->items) {
    if (std::ranges::count(nodes_with(image), node) != 0) continue;
    options.progress(
        fmt::format("the trial lacks the imported image {}: `kubus image import FILE --state {}`",
                    printable(string_of(image.as<images::v1::Image>()->spec()->image())),
                    session.layout().dir),
        "");
  }
  return {};
}

// Creates a pool with a share for each claim that had one, and waits until the node reports it.
Status give_trial_a_pool(Session& session, const std::string& node) {
  constexpr std::chrono::milliseconds kPoll{200};
  constexpr int kMaxPolls = 150;
  auto volumes = session.list_all(schema::builtin_kind("", "persistentvolumes"), "", "", "");
  if (!volumes) return volumes.error();
  uint64_t shares = 0, others = 0;
  for (const Object& volume : volumes->items) {
    if (storage::phase_of(volume) != "Bound") continue;
    const auto bytes = static_cast<uint64_t>(storage::capacity_of(volume).units());
    if (storage::is_pooled(volume)) {
      shares += storage::kShareFactor * bytes;
    } else {
      others += bytes;
    }
  }
  if (shares == 0) return {};
  const auto size = static_cast<int64_t>((shares / pool::kMinPoolBytes + 1) * pool::kMinPoolBytes);
  if (Status s = check_room(session.layout(), others + size); !s) return s;
  if (Status s = pool::set_up_pool_file(session.layout().kubelet(), size, 0); !s) return s;
  for (int i = 0; i < kMaxPolls && session.run_for(kPoll); ++i) {
    auto now = session.get({&schema::builtin_kind("", "nodes"), "", node});
    if (now && storage::pool_bytes(*now) > 0) return {};
  }
  return Error(Code::kTimeout, "its node doesn't report the pool");
}

Status fill_trial(const Layout& layout, const std::string& node, const std::string& archive,
                  const TrialOptions& options) {
  auto session = Session::open(layout);
  if (!session) return session.error();
  if (Status s = adapt_objects_to_trial(**session, node); !s) return s;
  if (Status s = import_images(**session, node, options); !s) return s;
  if (Status s = give_trial_a_pool(**session, node); !s)
    options.progress("the trial has no pool, so its claims have no snapshots: " + s.error().message,
                     "");
  if (archive.empty())
    options.progress("the backup has no files of claims, so Pods with claims don't start", "");
  Status files = archive.empty() ? Status()
                                 : restore_claims(**session, {.backup = archive,
                                                              .nodes = {{"", node}},
                                                              .replace = true,
                                                              .progress = options.progress,
                                                              .trial = true});
  // A claim without its files has no volume on this node, so the others can be tried.
  if (Status s = write_file(TrialFiles(layout).filled(), ""); !s) return s;
  if (pid_t pid = lock_owner(layout.lock()); pid != 0) ::kill(pid, SIGHUP);  // starts the scheduler
  return files;
}

}  // namespace

Status run_trial(const Layout& layout, const TrialOptions& options) {
  constexpr int kStartSeconds = 300;
  prepare_own_process();
  if (Status s = check_trial_options(options); !s) return s;
  if (Status s = take_directory(layout, options); !s) return s;
  ClusterConfig config;
  bool has_files = false;
  auto archive = load_backup(layout, options, &config, &has_files);
  if (!archive) {
    (void)remove_outside_mounts(layout.dir);  // a corrected command needs no --replace
    return archive.error();
  }
  options.progress(fmt::format("trial of {} in {}", printable(*archive), layout.dir), "");
  if (Status s = adapt_registries(layout, options, &config); !s) return s;
  Status s = start_in_trial_network(layout, config, options.allowed,
                                    [&] { return start_trial(layout, &config); });
  if (!s) {
    (void)leave_trial_network(layout);
    return s;
  }
  s = wait_until_ready(layout, config, kStartSeconds);
  if (s) s = fill_trial(layout, config.node, has_files ? *archive : "", options);
  fmt::print(
      "the trial is running{0}\n  look at it: kubectl --kubeconfig {1} get pods -A\n  end it:     "
      "kubus down --state {2}\n",
      s ? ", and its Pods are starting" : ", but isn't complete", layout.kubeconfig(), layout.dir);
  return s;
}

}  // namespace kubus::machine::commands
