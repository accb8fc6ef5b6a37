#include "services/history/inquiry/data_loss.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/kept.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/volume_snapshots.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/only_copies.h"
#include "services/history/inquiry/standby_copies.h"

namespace kubus::inquiry {
namespace {

const schema::KindInfo& kind_of_claims() {
  return schema::builtin_kind("", "persistentvolumeclaims");
}

const schema::KindInfo& kind_of_volumes() {
  return schema::builtin_kind("", "persistentvolumes");
}

boost::json::value spec_value_of(const Object& object) {
  return codec::part_to_value(object.kind(), object.bytes(), "spec");
}

bool retains_data(const Object& volume) {
  return text_in(spec_value_of(volume), "persistentVolumeReclaimPolicy") == "Retain";
}

bool has_local_files(const Object& volume) {
  return volume.annotation(storage::kProvisionedBy) == storage::kLocalProvisioner;
}

class LossFinder {
 public:
  LossFinder(Source& source, const std::vector<ProposedWrite>& writes)
      : source_(source), writes_(writes) {}

  Result<std::vector<DataLoss>> run() {
    std::set<std::string> namespaces;  // whose claims a deletion can reach; "": all
    for (const ProposedWrite& write : writes_) {
      if (!write.patch.is_null()) {
        check_patch(write);
        continue;
      }
      check_deletion(write.key);
      check_snapshots(write.key);
      // Only its policy decides about the files of a VolumeSnapshot.
      if (write.orphans && write.key.kind->group != snapshots::kApiGroup) continue;
      cascading_.insert(write.key);
      namespaces.insert(write.key.ns);
    }
    for (const std::string& ns : namespaces) {
      for (const Object& claim : list(kind_of_claims(), ns)) {
        if (claim.meta().owner_references() == nullptr) continue;
        std::set<std::string> path;
        for (const ObjectKey& cause : deletions_of_owners(claim, &path)) add_claim(claim, cause);
      }
      for (const Object& snapshot : list(snapshots::kind(), ns)) {
        std::set<std::string> path;
        for (const ObjectKey& cause : deletions_of_owners(snapshot, &path))
          add_snapshot(snapshot, cause);
      }
    }
    check_standbys();
    if (!failure_) return failure_.error();
    std::vector<DataLoss> out;
    for (auto& [key, loss] : found_) out.push_back(std::move(loss));
    return out;
  }

 private:
  // What is missing or hidden reads as nothing. Any other error fails the whole answer.
  std::vector<Object> read(const Selection& selection) {
    auto found = failure_ ? read_objects(source_, selection, "", "", {}) : failure_.error();
    hidden_ = !found && found.error().code == Code::kForbidden;
    if (!found && !hidden_ && found.error().code != Code::kNotFound) failure_ = found.error();
    return found ? *std::move(found) : std::vector<Object>();
  }
  std::vector<Object> list(const schema::KindInfo& kind, const std::string& ns) {
    return read({&kind, ns, {}});
  }
  Object get(const ObjectKey& key) {
    std::vector<Object> found = read({key.kind, key.ns, {key.name}});
    return found.empty() ? Object() : found.front();
  }

  // Of several fates, the one that is listed later in DataFate counts.
  void add(DataLoss loss, const ObjectKey& cause) {
    DataLoss& known = found_.try_emplace(loss.holder, loss).first->second;
    known.fate = std::max(known.fate, loss.fate);
    if (std::ranges::count(known.causes, cause) == 0) known.causes.push_back(cause);
  }

  void add_claim(const Object& claim, const ObjectKey& cause, bool only_exposed = false) {
    const auto* owner = controller_reference(claim);
    if (owner != nullptr && text_of(owner->kind()) == "Pod" && cause != claim.key()) return;
    DataLoss loss{claim.key(), DataFate::kStays, storage::volume_of(claim)};
    if (!loss.volume.empty()) {
      Object volume = get({&kind_of_volumes(), "", loss.volume});
      if (volume || hidden_) loss.fate = fate_after_claim(volume);
      if (volume) loss.node = loss_of_volume(volume, loss.fate).node;
    }
    if (only_exposed) loss.fate = std::min(loss.fate, DataFate::kExposed);
    add(std::move(loss), cause);
  }

  void add_only_copies(const ObjectKey& node) {
    auto copies = only_copies_on(source_, node.name);
    if (!copies && copies.error().code != Code::kForbidden) failure_ = copies.error();
    if (!copies) return;
    for (const OnlyCopy& copy : *copies) {
      add({copy.claim, DataFate::kStranded, "", node.name}, node);
      found_.at(copy.claim).backup = copy.sentence;
      found_.at(copy.claim).standby = copy.standby;
    }
  }

  void check_deletion(const ObjectKey& key) {
    const schema::KindInfo& queues = schema::builtin_kind("kubus.io", "queues");
    std::string_view resource = key.kind->builtin_resource();
    if (resource == "queues") {
      if (get(key) || hidden_) add({key, DataFate::kDeleted}, key);
    } else if (resource == "persistentvolumeclaims") {
      if (Object claim = get(key)) return add_claim(claim, key);
      if (hidden_) add({key}, key);
    } else if (resource == "persistentvolumes") {
      Object volume = get(key);
      if (volume)
        add(loss_of_volume(volume, retains_data(volume) ? DataFate::kStays : DataFate::kDeleted),
            key);
      if (hidden_) add({key}, key);
    } else if (resource == "namespaces") {
      std::vector<Object> claims = list(kind_of_claims(), key.name);
      if (hidden_) add({key}, key);
      for (const Object& claim : claims) add_claim(claim, key);
      for (const Object& queue : list(queues, key.name))
        add({queue.key(), DataFate::kDeleted}, key);
    } else if (Object node = resource == "nodes" ? get(key) : Object()) {
      for (const Object& volume : list(kind_of_volumes(), "")) {
        if (lies_on(volume, node)) add(loss_of_volume(volume, DataFate::kStranded), key);
      }
      add_only_copies(key);
    }
  }

  void add_snapshot(const Object& snapshot, const ObjectKey& cause) {
    DataLoss loss = cause.kind->builtin_resource() == "nodes"
                        ? loss_with_node(snapshot, cause.name, source_.kinds())
                        : loss_of_snapshot(snapshot, cause == snapshot.key(), source_.kinds());
    if (loss.destroys()) add(std::move(loss), cause);
  }

  // A content that is still bound waits for its VolumeSnapshot.
  void add_contents(const Selection& contents, const ObjectKey& cause) {
    for (const Object& object : read(contents)) {
      const snapshots::Content content(object);
      if (!content.is_own || !content.deletes || content.local.empty()) continue;
      const Object snapshot = get({&snapshots::kind(), content.ns, content.local});
      if (snapshot && controller_reference(snapshot) == nullptr) add_snapshot(snapshot, cause);
    }
  }

  void check_snapshots(const ObjectKey& key) {
    const std::string_view resource = key.kind->builtin_resource();
    if (resource == "localsnapshots") {
      if (Object snapshot = get(key)) add_snapshot(snapshot, key);
      if (hidden_) add({key}, key);
    } else if (key.kind->group == snapshots::kApiGroup && key.kind->namespaced) {
      const Object object = get(key);
      const std::string local = object ? snapshots::taken_as(object) : "";
      if (!local.empty() && !get({&snapshots::kind(), key.ns, local}) && hidden_) add({key}, key);
    } else if (resource == "namespaces" || resource == "nodes") {
      for (const Object& snapshot : list(snapshots::kind(), resource == "nodes" ? "" : key.name))
        add_snapshot(snapshot, key);
    } else if (snapshots::is_content(*key.kind)) {
      add_contents({key.kind, "", {key.name}}, key);
    } else if (resource == "customresourcedefinitions") {
      const auto* kind = source_.kinds().by_resource(snapshots::kApiGroup, snapshots::kContents);
      if (kind != nullptr && kind->qualified_resource() == key.name)
        add_contents({kind, "", {}}, key);
    }
  }

  // Runs last, because a standby also ends with the volume of one of its claims.
  void check_standbys() {
    std::set<std::string> namespaces;
    for (const auto& [holder, loss] : found_) namespaces.insert(holder.ns);
    for (const ProposedWrite& write : writes_) {
      const std::string_view resource = write.key.kind->builtin_resource();
      if (resource == "nodes" || resource == "volumestandbys") namespaces.insert(write.key.ns);
    }
    for (const std::string& ns : namespaces) {
      for (const Object& object : list(standbys::kind(), ns)) check_standby(object);
    }
  }

  void check_standby(const Object& object) {
    const standbys::Standby standby(object);
    if (!standby.state.has_copy()) return;
    auto is_deleted = [this](const ObjectKey& key) {
      return std::ranges::any_of(writes_,
                                 [&](const auto& w) { return w.key == key && w.patch.is_null(); });
    };
    const ObjectKey source{&schema::builtin_kind("", "nodes"), "", standby.source};
    std::vector<ObjectKey> causes{object.key(),
                                  {source.kind, "", standby.target},
                                  {&schema::builtin_kind("", "namespaces"), "", object.key().ns}};
    std::erase_if(causes, std::not_fn(is_deleted));
    for (const auto& [holder, loss] : found_) {
      if (loss.fate < DataFate::kWaits ||
          std::ranges::count(standby.volumes, loss.volume, &moves::Volume::name) == 0)
        continue;
      causes.insert(causes.end(), loss.causes.begin(), loss.causes.end());
    }
    std::erase(causes, source);
    if (causes.empty()) return;
    const Object node = get(source);
    if (hidden_ && standby.state.phase == standbys::Phase::kCurrent) return;
    DataLoss loss = loss_of_standby(object, is_deleted(source) ? Object() : node);
    if (hidden_) loss.fate = DataFate::kUnknown;
    if (!loss.destroys()) return;
    for (const ObjectKey& cause : causes) add(loss, cause);
  }

  void check_patch(const ProposedWrite& write) {
    std::string_view resource = write.key.kind->builtin_resource();
    const boost::json::object& spec = kubus::object_in(write.patch, "spec");
    if (resource == "persistentvolumeclaims") {
      if (array_in(kubus::object_in(write.patch, "metadata"), "ownerReferences").empty()) return;
      Object claim = get(write.key);
      if (claim && claim.meta().owner_references() == nullptr) add_claim(claim, write.key, true);
    } else if (resource == "persistentvolumes") {
      std::string_view policy = text_in(spec, "persistentVolumeReclaimPolicy");
      Object volume = policy.empty() ? Object() : get(write.key);
      DataFate fate = volume ? fate_under_policy(volume, policy) : DataFate::kStays;
      if (fate != DataFate::kStays) add(loss_of_volume(volume, fate), write.key);
    } else if (snapshots::is_content(*write.key.kind)) {
      const Object now = text_in(spec, "deletionPolicy") == "Delete" ? get(write.key) : Object();
      if (now && snapshots::Content(now).is_own && !snapshots::Content(now).deletes)
        add({write.key, DataFate::kExposed}, write.key);
    } else if (resource == "statefulsets") {
      if (Object set = get(write.key)) check_scaling(set, spec);
    } else if (resource == "clustersettings") {
      if (Object present = get(write.key)) check_limits(present, spec);
    }
  }

  void check_limits(const Object& present, const boost::json::object& patch) {
    const boost::json::object before = settings::spec_of(present);
    boost::json::object after = before;
    for (const auto& [field, value] : patch) after[field] = value;
    const auto status = codec::part_to_value(present.kind(), present.bytes(), "status");
    DataLoss loss{.holder = present.key(),
                  .fate = DataFate::kDeleted,
                  .limits = settings::lowered_limits(before, after, status)};
    if (!loss.limits.empty()) add(std::move(loss), present.key());
  }

  // With the policy whenScaled: Delete, the claims of all ordinals outside the set are deleted.
  void check_scaling(const Object& set, const boost::json::object& patch) {
    const boost::json::value spec = spec_value_of(set);
    auto after = [&](const char* field) -> const boost::json::value& {
      return patch.contains(field) ? patch.at(field) : value_in(spec, field);
    };
    constexpr const char* kPolicy = "persistentVolumeClaimRetentionPolicy";
    std::string_view policy = text_in(after(kPolicy), "whenScaled");
    if ((policy.empty() ? text_in(kubus::object_in(spec, kPolicy), "whenScaled") : policy) !=
        "Delete")
      return;
    int64_t first = number_in(after("ordinals"), "start"),
            end = first + number_in(patch, "replicas", number_in(spec, "replicas", 1));
    for (const Object& claim : list(kind_of_claims(), std::string(set.ns()))) {
      for (const boost::json::value& model : array_in(spec, "volumeClaimTemplates")) {
        std::string prefix =
            fmt::format("{}-{}-", text_in(kubus::object_in(model, "metadata"), "name"), set.name());
        if (!claim.name().starts_with(prefix)) continue;
        auto ordinal = parse_integer<int64_t>(claim.name().substr(prefix.size()));
        if (ordinal && (*ordinal < first || *ordinal >= end)) add_claim(claim, set.key());
      }
    }
  }

  // Returns the deletions that make the garbage collector delete the object; none if one of its
  // owners stays. `path` has the uids on the way from the claim, because owners can form a circle.
  std::vector<ObjectKey> deletions_of_owners(const Object& object, std::set<std::string>* path) {
    constexpr size_t kMaxOwnersFollowed = 100;
    std::vector<ObjectKey> out;
    if (!path->emplace(object.uid()).second || path->size() > kMaxOwnersFollowed) return out;
    for (const auto* reference : Elements(object.meta().owner_references())) {
      const schema::KindInfo* kind = kind_of_owner(
          source_.kinds(), text_of(reference->api_version()), text_of(reference->kind()));
      if (kind == nullptr) return {};
      ObjectKey key{kind, kind->namespaced ? std::string(object.ns()) : "",
                    string_of(reference->name())};
      std::vector<ObjectKey> causes = deletions_of(key, path);
      if (causes.empty()) return {};
      out.insert(out.end(), causes.begin(), causes.end());
    }
    return out;
  }

  std::vector<ObjectKey> deletions_of(const ObjectKey& owner, std::set<std::string>* path) {
    auto known = deletions_.find(owner);
    if (known != deletions_.end()) return known->second;
    std::vector<ObjectKey> out;
    std::string resource = owner.kind->qualified_resource();
    // By names: the owner and the write can use different versions of a custom kind.
    std::ranges::copy_if(cascading_, std::back_inserter(out), [&](const ObjectKey& key) {
      if (key.kind->builtin_resource() == "customresourcedefinitions" && key.name == resource)
        return true;
      return key.name == owner.name && key.ns == owner.ns &&
             key.kind->qualified_resource() == resource;
    });
    if (Object object = out.empty() ? get(owner) : Object())
      out = deletions_of_owners(object, path);
    return deletions_[owner] = out;
  }

  Source& source_;
  const std::vector<ProposedWrite>& writes_;
  std::set<ObjectKey> cascading_;
  std::map<ObjectKey, std::vector<ObjectKey>> deletions_;  // by owner
  std::map<ObjectKey, DataLoss> found_;                    // by holder
  Status failure_;
  bool hidden_ = false;  // the last read was forbidden
};

}  // namespace

std::string DataLoss::text() const {
  if (!limits.empty()) return settings::loss_text(limits);
  std::string_view resource = holder.kind->builtin_resource();
  std::string name = resource == "persistentvolumeclaims" ? "pvc"
                     : resource == "persistentvolumes"    ? "pv"
                                                          : holder.kind->singular;
  name += "/" + holder.name + (holder.ns.empty() ? "" : " in " + holder.ns);
  if (!former_claim.empty()) name += ", of the deleted claim " + former_claim;
  std::string files = node.empty() ? "its files" : "its files on " + node;
  if (resource == "queues") files = "its messages";
  if (resource == "volumestandbys") {
    const char* why = fate == DataFate::kUnknown ? "if" : "because";
    return printable(fmt::format(
        "{}: {} are the last copy {} its source is down, and no failover can use them afterwards",
        name, files, why));
  }
  if (!standby.empty())
    return printable(fmt::format("{}: {} leave the cluster with that machine. {}; {}", name, files,
                                 standby, failover_advice(node)));
  if (fate == DataFate::kStranded && holder.kind->kind.ends_with("Snapshot"))
    return printable(fmt::format("{}: {} leave the cluster with that machine, and are in no backup",
                                 name, files));
  if (snapshots::is_content(*holder.kind))
    return printable(name + ": its files are no longer protected, and are deleted with it");
  constexpr std::array kFates{
      "stay",
      "are no longer protected, and are deleted with the claim or its owner",
      "are deleted after the time in which an undo attaches them again",
      "are deleted without a waiting time",
      "leave the cluster with that machine; only a backup can bring them to another",
      "may be deleted; you may not read the volumes, which decide that"};
  return printable(fmt::format("{}: {} {}{}", name, files, kFates.at(static_cast<size_t>(fate)),
                               backup.empty() ? "" : ". " + backup));
}

DataFate fate_after_claim(const Object& volume) {
  if (!volume) return DataFate::kUnknown;
  if (retains_data(volume)) return DataFate::kStays;
  return storage::is_keepable(volume) ? DataFate::kWaits : DataFate::kDeleted;
}

DataFate fate_under_policy(const Object& volume, std::string_view policy) {
  if (policy == "Retain") return DataFate::kStays;
  if (storage::phase_of(volume) != "Released")
    return retains_data(volume) ? DataFate::kExposed : DataFate::kStays;
  return has_local_files(volume) && !volume.terminating() ? DataFate::kWaits : DataFate::kDeleted;
}

bool lies_on(const Object& volume, const Object& node) {
  if (has_local_files(volume)) return volume.label(storage::kHostname) == node.name();
  auto label = [&](std::string_view key) { return node.label(key); };
  return !value_in(spec_value_of(volume), "local").is_null() &&
         storage::is_reachable(volume, {node.name(), label});
}

DataLoss loss_of_volume(const Object& volume, DataFate fate) {
  DataLoss out{volume.key(), fate, std::string(volume.name())};
  if (has_local_files(volume)) out.node = volume.label(storage::kHostname).value_or("");
  std::string claim = storage::claim_key_of(volume);
  // A released volume stands for itself: a new claim may have its claim's name.
  if (size_t slash = claim.find('/'); slash != claim.npos && storage::phase_of(volume) == "Bound")
    out.holder = {&kind_of_claims(), claim.substr(0, slash), claim.substr(slash + 1)};
  else if (volume.annotation(moves::kOldFilesOf))
    out.backup = "They are the old copy of the claim " + claim + ", which has moved";
  else if (slash != claim.npos)
    out.former_claim = claim;
  return out;
}

DataLoss loss_of_snapshot(const Object& snapshot, bool is_named, const schema::Registry& kinds) {
  const snapshots::Snapshot it(snapshot);
  DataLoss out{snapshot.key(), DataFate::kWaits, "", it.node};
  if (is_automatic(it.reason)) out.fate = is_named ? DataFate::kDeleted : DataFate::kStays;
  if (it.phase == snapshots::Phase::kFailed) out.fate = DataFate::kStays;
  const auto* owner = controller_reference(snapshot);
  const auto* kind = kinds.by_resource(snapshots::kApiGroup, snapshots::kVolumeSnapshots);
  if (!is_named && owner != nullptr && kind != nullptr && text_of(owner->kind()) == kind->kind)
    out.holder = {kind, out.holder.ns, string_of(owner->name())};
  return out;
}

DataLoss loss_with_node(const Object& snapshot, std::string_view node,
                        const schema::Registry& kinds) {
  DataLoss out = loss_of_snapshot(snapshot, false, kinds);
  out.fate = out.destroys() && out.node == node ? DataFate::kStranded : DataFate::kStays;
  return out;
}

DataLoss loss_of_standby(const Object& object, const Object& source) {
  const standbys::Standby standby(object);
  const bool is_last = standby.state.has_copy() && is_node_down(source);
  return {object.key(), is_last ? DataFate::kDeleted : DataFate::kStays, "", standby.target};
}

Result<std::vector<DataLoss>> data_losses(Source& source,
                                          const std::vector<ProposedWrite>& writes) {
  return LossFinder(source, writes).run();
}

}  // namespace kubus::inquiry
