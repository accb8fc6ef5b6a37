#include "tests/sim/pools/rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>

#include "agents/kubelet/kubelet.h"
#include "agents/kubelet/storage/pool_listing.h"
#include "agents/kubelet/storage/snapshots/record.h"
#include "services/common/host/node/pool/pool.h"
#include "services/common/host/os/files.h"
#include "tests/sim/pools/must.h"

namespace kubus::sim::pools {
namespace {

using Sort = Subvolume::Sort;

// Returns the volume's round of that name, or else its newest; null if it has none.
const Subvolume* find_round(const std::vector<Subvolume>& all, const std::string& volume,
                            const std::string& name = "") {
  const Subvolume* out = nullptr;
  for (const Subvolume& one : all) {
    if (one.sort != Sort::kRound || one.volume != volume) continue;
    if (one.id == name) return &one;
    out = &one;
  }
  return out;
}

Ledger without(Ledger all, const Ledger& some) {
  std::erase_if(all, [&](int write) { return some.contains(write); });
  return all;
}

}  // namespace

Rules::Rules(Site& site, Report report) : site_(site), report_(std::move(report)) {
  site_.cluster.on_containers = [this] { on_containers(); };
}

Rules::~Rules() {
  site_.cluster.on_containers = nullptr;
}

void Rules::violate(Property property, const std::string& how) {
  if (violated_.insert(property).second) report_(property, how);
}

void Rules::check_all() {
  constexpr std::chrono::minutes kTimeToTidy{1};
  check_owed();
  if (!violated_.contains(Property::kOffersHold)) check_offers();
  if (violated_.contains(Property::kHoldersAreSeen)) return;
  std::string orphan;
  if (!site_.await([&] { return (orphan = subvolume_without_holder()).empty(); }, kTimeToTidy))
    violate(Property::kHoldersAreSeen, orphan);
}

Rules::Keeper Rules::keeper_of(const Subvolume& snapshot) const {
  const std::filesystem::path folder = std::filesystem::path(snapshot.path).parent_path();
  const auto record = kubelet::read_record(read_or_empty(folder / "record.json"));
  if (!record || deleted_.contains(folder)) return Keeper::kNobody;
  if (snapshots::is_automatic(record->reason)) return Keeper::kKubus;
  return record->reason == snapshots::Reason::kSetAside ? Keeper::kSetAside : Keeper::kUser;
}

// ---- 1: claims can write ----

bool Rules::fits(const Machine& machine, const Application& application,
                 const std::map<std::string, int>& parts_by_claim, int64_t part_bytes) {
  // The chunks of btrfs' metadata in the smallest pool.
  constexpr int64_t kMetadataBytes = 48 << 20;
  std::set<std::string> replaced;
  for (const Claim& claim : application.claims) {
    for (int part = 0; part < parts_by_claim.at(claim.name); ++part)
      replaced.insert(path_of_part(live_path(machine, claim), part));
  }
  Extents staying;
  const std::vector<Subvolume> all = list_subvolumes(machine.directory);
  for (const Subvolume& one : all) {
    const bool stays = one.sort == Sort::kLive ||
                       (one.sort == Sort::kSnapshot && keeper_of(one) >= Keeper::kUser) ||
                       &one == find_round(all, one.volume, site_.last_rounds[one.volume]);
    if (!stays) continue;
    for (const auto& file : std::filesystem::directory_iterator(one.path)) {
      if (!replaced.contains(file.path())) staying.add_file(file.path());
    }
  }
  // The old content of a part goes only after the new one is written.
  const int64_t written = (std::ssize(replaced) + 1) * part_bytes;
  return staying.bytes() + written + kMetadataBytes <= pool::kMinPoolBytes;
}

// ---- 2: newer files stay ----

void Rules::on_containers() {
  for (const auto& machine : site_.cluster.machines()) {
    for (const auto& [id, container] : machine->runtime->containers()) {
      if (container.state != kubelet::ContainerState::kRunning) continue;
      if (!containers_.insert(fmt::format("{} {} {}", machine->name, machine->power_offs, id))
               .second)
        continue;
      Application& application =
          *std::ranges::find(site_.applications, container.name, &Application::name);
      if (!application.claims.back().volume.empty()) check_found(*machine, &application);
    }
  }
}

void Rules::check_found(const Machine& machine, Application* application) {
  const Ledger first = read_ledger(live_path(machine, application->claims.front()));
  for (const Claim& claim : application->claims) {
    const Ledger found = read_ledger(live_path(machine, claim));
    if (found == first && (found == application->current || application->permitted.contains(found)))
      continue;
    violate(Property::kNewerFilesStay,
            fmt::format("without an order, {} runs on {} with the writes {} in pvc/{}, after {}",
                        application->name, machine.name, found, claim.name, application->current));
  }
  application->current = first;
  application->owed.insert(first.begin(), first.end());
}

Ledger Rules::copy_on(const Machine& machine, const Application& application) {
  const std::vector<Subvolume> all = list_subvolumes(machine.directory);
  const Subvolume* round = find_round(all, application.claims.front().volume);
  return round == nullptr ? Ledger() : read_ledger(round->path);
}

// An automatic snapshot keeps nothing, and neither does a manual one, which may be deleted without
// a look at it. A source's round is replaced without a check.
Ledger Rules::kept_writes(const Claim& claim, bool with_standbys) const {
  Ledger out;
  for (const auto& machine : site_.cluster.machines()) {
    const std::vector<Subvolume> all = list_subvolumes(machine->directory);
    const bool is_standby = with_standbys && !exists(live_path(*machine, claim));
    for (const Subvolume& one : all) {
      if (one.volume != claim.volume) continue;
      if (one.sort == Sort::kLive || (is_standby && &one == find_round(all, claim.volume)) ||
          (one.sort == Sort::kSnapshot && keeper_of(one) == Keeper::kSetAside))
        out.merge(read_ledger(one.path));
    }
  }
  return out;
}

void Rules::note_deletion(const Object& snapshot) {
  deleted_.insert(site_.folder_of(snapshots::Snapshot(snapshot)));
}

void Rules::forgive_losses(bool with_standbys) {
  for (Application& application : site_.applications) {
    const bool has_standby = with_standbys && site_.standby_of(application);
    for (const Claim& claim : application.claims) {
      const Ledger lost = without(application.owed, kept_writes(claim, has_standby));
      application.owed = without(application.owed, lost);
    }
  }
}

// Nobody can read the pool of a machine that is off, so this waits for its boot.
void Rules::check_owed() {
  if (!site_.machine(0).powered || !site_.machine(1).powered) return;
  for (const Application& application : site_.applications) {
    for (const Claim& claim : application.claims) {
      const Ledger lost = without(application.owed, kept_writes(claim, true));
      if (lost.empty() || application.is_deleted) continue;
      violate(Property::kNewerFilesStay,
              fmt::format("the writes {} of pvc/{} aren't live, on a standby or set aside", lost,
                          claim.name));
    }
  }
}

// ---- 3: offers hold ----

void Rules::check_offers() {
  for (const Command& command : commands) {
    if (!site_.person.is_offered_data(command.revision)) {
      if (command.must_be_offered)
        violate(Property::kOffersHold,
                fmt::format("the undo of {} has no data, although the pools have room",
                            command.revision));
      continue;
    }
    const auto plan = site_.person.undo_with_data(command.revision, /*dry_run=*/true);
    if (plan) continue;
    violate(Property::kOffersHold, fmt::format("the undo of {} offers data, but: {}",
                                               command.revision, plan.error().message));
  }
}

// ---- 4: holders are seen ----

std::string Rules::fault_of_entry(const kubelet::Catalog& catalog, const Subvolume& subvolume) {
  using Kind = kubelet::Holder::Kind;
  constexpr int64_t kMaxMetadataBytes = 1 << 20;
  const std::map<Kind, const char*> objects{{Kind::kClaim, "pvc"},
                                            {Kind::kKeptVolume, "pv"},
                                            {Kind::kSnapshot, "localsnapshots"},
                                            {Kind::kStandby, "volumestandbys"}};
  const auto entry = std::ranges::find(catalog, subvolume.path, &kubelet::Subvolume::path);
  if (entry == catalog.end()) return "isn't in the catalog";
  if (!exists(subvolume.path)) return "";
  Extents extents;
  extents.add_folder(subvolume.path);
  if (std::abs(entry->bytes - extents.bytes()) > kMaxMetadataBytes || entry->bytes == 0)
    return fmt::format("has {} bytes, but is listed with {}", extents.bytes(), entry->bytes);
  const bool is_held = std::ranges::any_of(entry->holders, [&](const kubelet::Holder& holder) {
    if (!objects.contains(holder.kind)) return holder.kind != Kind::kRunningWork;
    return static_cast<bool>(site_.person.find(objects.at(holder.kind), holder.name));
  });
  return is_held ? "" : "has no lasting holder that exists";
}

std::string Rules::subvolume_without_holder() {
  for (const auto& machine : site_.cluster.machines()) {
    if (!machine->powered) continue;
    std::optional<kubelet::Catalog> catalog;
    site_.cluster.process("kubelet-" + machine->name)
        .program<kubelet::Kubelet>()
        ->pool_listing()
        .read([&](const Result<kubelet::Catalog>& read) { catalog = must(read); });
    site_.cluster.world.run_until([&] { return catalog.has_value(); });
    for (const Subvolume& one : list_subvolumes(machine->directory)) {
      const std::string fault = fault_of_entry(catalog.value(), one);
      if (fault.empty()) continue;
      return fmt::format("{} on {} {}", one.path.substr(machine->directory.size() + 1),
                         machine->name, fault);
    }
  }
  return "";
}

}  // namespace kubus::sim::pools
