#include "agents/kubelet/storage/pool/catalog.h"

#include <fmt/format.h>

#include <filesystem>

namespace kubus::kubelet {
namespace {

std::string folder_of_area(const pool::PoolLayout& pool, PoolArea area) {
  switch (area) {
    case PoolArea::kVolumes:
      return pool.volumes();
    case PoolArea::kSnapshots:
      return pool.snapshots();
    case PoolArea::kRounds:
      return pool.rounds();
    case PoolArea::kBackups:
      break;
  }
  return pool.backups();
}

}  // namespace

Result<std::set<std::string>> subdirectories_of(const std::string& folder) {
  std::set<std::string> out;
  std::error_code code;
  for (std::filesystem::directory_iterator at(folder, code), end; !code && at != end;
       at.increment(code)) {
    if (std::error_code ignored; at->is_directory(ignored)) out.insert(at->path().filename());
  }
  if (!code || code == std::errc::no_such_file_or_directory) return out;
  return Error(Code::kInternal, "can't read " + folder + ": " + code.message());
}

Result<Catalog> list_subvolumes(const pool::PoolLayout& pool, PoolArea area) {
  const std::string folder = folder_of_area(pool, area);
  const auto names = subdirectories_of(folder);
  if (!names) return names.error();
  Catalog out;
  for (const std::string& outer : *names) {
    if (area == PoolArea::kVolumes || area == PoolArea::kBackups) {
      out.push_back({.area = area, .volume = outer, .id = "", .path = folder + outer});
      continue;
    }
    const auto inner_names = subdirectories_of(folder + outer);
    if (!inner_names) return inner_names.error();
    const bool is_round = area == PoolArea::kRounds;
    for (const std::string& inner : *inner_names) {
      out.push_back({.area = area,
                     .volume = is_round ? outer : inner,
                     .id = is_round ? inner : outer,
                     .path = fmt::format("{}{}/{}", folder, outer, inner)});
    }
  }
  return out;
}

std::string describe(const Holder& holder) {
  switch (holder.kind) {
    case Holder::Kind::kClaim:
      return fmt::format("pvc/{} in {}", holder.name, holder.ns);
    case Holder::Kind::kKeptVolume:
      return fmt::format("pv/{}, which has no claim", holder.name);
    case Holder::Kind::kSnapshot:
      return fmt::format("localsnapshot/{} in {}", holder.name, holder.ns);
    case Holder::Kind::kDeletedSnapshot:
      return fmt::format("the deleted localsnapshot/{} in {}, for a day", holder.name, holder.ns);
    case Holder::Kind::kStandby:
      return fmt::format("volumestandby/{} in {}", holder.name, holder.ns);
    case Holder::Kind::kEndedStandby:
      return fmt::format("the former volumestandby/{} in {}, for a day", holder.name, holder.ns);
    case Holder::Kind::kBackup:
      return "a running backup";
    case Holder::Kind::kDamagedRecord:
      return "the damaged record " + holder.name;
    case Holder::Kind::kRunningWork:
      return "a running copy or revert";
    case Holder::Kind::kUnlistedFiles:
      break;
  }
  return "a move or a restore; see `kubus doctor` on the node";
}

}  // namespace kubus::kubelet
