#include "agents/kubelet/csi/node_reporter.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <utility>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/storage/csi.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;

constexpr std::string_view kNodeIds = "csi.volume.kubernetes.io/nodeid";
constexpr std::chrono::seconds kReportAgain{5};

const schema::KindInfo& csi_nodes() {
  return schema::builtin_kind("storage.k8s.io", "csinodes");
}

// Labels stay when their driver goes: volumes refer to them.
json::object driver_metadata_patch(const Object& node, const CsiDrivers::ByName& drivers) {
  json::object out, ids;
  for (const auto& [name, driver] : drivers) {
    ids[name] = driver.info.id;
    for (const auto& [key, value] : driver.info.topology) {
      if (!node.label(key)) make_object(out, "labels")[key] = value;
    }
  }
  std::string text = ids.empty() ? "" : json::serialize(ids);
  if (node.annotation(kNodeIds).value_or("") != text)
    make_object(out, "annotations")[kNodeIds] = text.empty() ? json::value() : json::value(text);
  return out;
}

// The entry of a driver can change only its limit. One that differs otherwise is left out, and is
// added by the next write.
json::array driver_entries(const CsiDrivers::ByName& drivers, const json::array& before) {
  json::array out;
  for (const auto& [name, driver] : drivers) {
    json::array keys;
    for (const auto& [key, value] : driver.info.topology) keys.emplace_back(key);
    bool replaced = std::ranges::any_of(before, [&, &name = name, &driver = driver](const auto& e) {
      return text_in(e, "name") == name &&
             (text_in(e, "nodeID") != driver.info.id || array_in(e, "topologyKeys") != keys);
    });
    if (replaced) continue;
    json::object entry{{"name", name}, {"nodeID", driver.info.id}};
    if (!keys.empty()) entry["topologyKeys"] = std::move(keys);
    if (driver.info.max_volumes > 0)
      make_object(entry, "allocatable")["count"] =
          std::min<int64_t>(driver.info.max_volumes, INT32_MAX);
    out.push_back(std::move(entry));
  }
  return out;
}

bool same_entries(const json::array& a, const json::array& b) {
  return std::ranges::equal(a, b, [](const json::value& x, const json::value& y) {
    return text_in(x, "name") == text_in(y, "name") &&
           object_in(x, "allocatable") == object_in(y, "allocatable");
  });
}

}  // namespace

void CsiNodeReporter::set_drivers(const CsiDrivers::ByName& drivers) {
  drivers_ = drivers;
  listed_for_.clear();
  retry_timer_.reset();
  sync();
}

void CsiNodeReporter::set_in_use(std::set<std::string> volumes) {
  if (volumes == in_use_) return;
  in_use_ = std::move(volumes);
  retry_timer_.reset();
  sync();
}

bool CsiNodeReporter::is_reported(const std::string& volume) const {
  Object node = node_();
  return node && node.revision() >= written_ && !removing_.contains(volume) &&
         storage::volumes_in_use(node).contains(volume);
}

void CsiNodeReporter::sync() {
  Object node = node_();
  if (busy_ || retry_timer_ || !node || node.revision() < written_) return;
  if (std::set<std::string> listed = storage::volumes_in_use(node); listed != in_use_) {
    std::erase_if(listed, [&](const std::string& volume) { return in_use_.contains(volume); });
    removing_ = std::move(listed);
    json::object patch;
    make_object(patch, "status")["volumesInUse"] =
        in_use_.empty() ? json::value() : json::array(in_use_.begin(), in_use_.end());
    return patch_node(node, patch, "status");
  }
  // The annotation is added first and removed last, so a node without it needs no CSINode.
  if (!drivers_ || (drivers_->empty() && !node.annotation(kNodeIds))) return;
  json::object metadata = driver_metadata_patch(node, *drivers_);
  bool listed = listed_for_ == node.uid();
  if (!metadata.empty() && (listed || !drivers_->empty()))
    return patch_node(node, {{"metadata", std::move(metadata)}}, "");
  if (listed) return;
  busy_ = true;
  client_.get(
      {&csi_nodes(), "", std::string(node.name())},
      lifetime_.bind([this, node](const Result<Object>& found) { on_csi_node(node, found); }));
}

void CsiNodeReporter::patch_node(const Object& node, const json::object& patch,
                                 const char* subresource) {
  kit::WriteOptions options;
  options.subresource = subresource;
  options.uid = node.uid();
  busy_ = true;
  client_.merge_patch(node.key(), json::serialize(patch), options, then_sync(true));
}

void CsiNodeReporter::on_csi_node(const Object& node, const Result<Object>& found) {
  if (!found && found.error().code != Code::kNotFound) return then_sync(false)(found);
  json::value old = found ? codec::to_value(csi_nodes(), found->bytes()) : json::value();
  const json::array& before = array_in(object_in(old, "spec"), "drivers");
  json::array entries = driver_entries(*drivers_, before), owners;
  owners.push_back(json::object{
      {"apiVersion", "v1"}, {"kind", "Node"}, {"name", node.name()}, {"uid", node.uid()}});
  if (same_entries(entries, before) &&
      (!found || array_in(object_in(old, "metadata"), "ownerReferences") == owners)) {
    listed_for_ = node.uid();
    return then_sync(false)(Object());
  }
  json::object value;
  value["metadata"] = {{"name", node.name()}, {"ownerReferences", std::move(owners)}};
  make_object(value, "spec")["drivers"] = std::move(entries);
  if (!found) return client_.create(csi_nodes(), "", value, {}, then_sync(false));
  client_.merge_patch(found->key(), json::serialize(value), {}, then_sync(false));
}

kit::Client::Done<Object> CsiNodeReporter::then_sync(bool of_node) {
  return lifetime_.bind([this, of_node](const Result<Object>& written) {
    busy_ = false;
    std::string before = std::exchange(trouble_, written ? "" : written.error().message);
    if (written) {
      if (of_node && *written) written_ = written->revision();
      removing_.clear();
      if (of_node) on_written_();
      return sync();
    }
    if (before != trouble_)
      ports_.log.warn(fmt::format("reporting CSI drivers and volumes: {}", trouble_));
    retry_timer_ = ports_.clock.after(kReportAgain, [this] {
      retry_timer_.reset();
      removing_.clear();
      sync();
    });
  });
}

}  // namespace kubus::kubelet
