#include "agents/kubelet/node/absence_log.h"

#include <chrono>
#include <ratio>
#include <utility>

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/host/node/stop_request.h"

namespace kubus::kubelet {

AbsenceLog::AbsenceLog(bus::Clock& clock, kit::Client& client, Options options,
                       std::function<void()> on_change)
    : clock_(clock),
      client_(client),
      options_(std::move(options)),
      on_change_(std::move(on_change)),
      has_seen_node_(options_.kubelet_dir.empty()),
      has_read_lease_(has_seen_node_) {}

void AbsenceLog::on_node(const Object& node) {
  if (std::exchange(has_seen_node_, true)) return;
  // The note is missing if a shutdown was interrupted, and the record if the store was away.
  std::optional<int64_t> stopped = take_shutdown_note(options_.kubelet_dir);
  if (auto recorded = nodes::absence_of(node); recorded && !recorded->to) stopped = recorded->from;
  if (stopped && !latest_) latest_ = {true, *stopped, clock_.wall_seconds()};

  const auto* info = get(node.as<core::v1::Node>()->status(), &core::v1::NodeStatus::node_info);
  const std::string_view last_boot = text_of(get(info, &core::v1::NodeSystemInfo::boot_id));
  const bool has_booted = !last_boot.empty() && last_boot != options_.boot_id;
  client_.get({&schema::builtin_kind("coordination.k8s.io", "leases"), "kube-node-lease",
               std::string(node.name())},
              lifetime_.bind([this, has_booted](const Result<Object>& lease) {
                on_lease(lease, has_booted);
              }));
}

void AbsenceLog::on_lease(const Result<Object>& lease, bool has_booted) {
  // A restart of the kubelet alone takes far less.
  constexpr std::chrono::seconds kMaxRestart{30};
  has_read_lease_ = true;
  if (lease && !latest_) {
    const boost::json::value spec = codec::part_to_value(lease->kind(), lease->bytes(), "spec");
    const int64_t now = clock_.wall_seconds();
    const auto micros = codec::parse_micro_time(text_in(spec, "renewTime"));
    const int64_t renewed = micros ? *micros / std::micro::den : now;
    if (has_booted || std::chrono::seconds(now - renewed) > options_.renew_every + kMaxRestart)
      latest_ = {false, renewed, now};
  }
  on_change_();
}

void AbsenceLog::begin_shutdown() {
  if (latest_ && !latest_->to) return;
  latest_ = {true, clock_.wall_seconds()};
  on_change_();
}

void AbsenceLog::cancel_shutdown() {
  if (!latest_ || latest_->to) return;
  latest_->to = clock_.wall_seconds();
  on_change_();
}

}  // namespace kubus::kubelet
