// Reports the node's CSI drivers in its CSINode and in the Node's labels and annotation, and the
// attached volumes that it uses in status.volumesInUse. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "agents/kubelet/csi/drivers.h"
#include "bus/kit/client.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

class CsiNodeReporter {
 public:
  // `client` outlives it. `node` returns an empty Object while the Node isn't known.
  // `on_written` is called after each write of the Node.
  CsiNodeReporter(bus::Ports ports, kit::Client& client, std::function<Object()> node,
                  std::function<void()> on_written)
      : ports_(ports),
        client_(client),
        node_(std::move(node)),
        on_written_(std::move(on_written)) {}

  void set_drivers(const CsiDrivers::ByName& drivers);
  // By storage::attachment_id().
  void set_in_use(std::set<std::string> volumes);
  // Whether the stored Node lists the volume as in use. From then on it isn't detached.
  bool is_reported(const std::string& volume) const;
  // Writes what differs. Call it when the Node has changed.
  void sync();

 private:
  void patch_node(const Object& node, const boost::json::object& patch, const char* subresource);
  void on_csi_node(const Object& node, const Result<Object>& found);
  kit::Client::Done<Object> then_sync(bool of_node);

  bus::Ports ports_;
  kit::Client& client_;
  std::function<Object()> node_;
  std::function<void()> on_written_;
  std::optional<CsiDrivers::ByName> drivers_;  // not set: not known yet
  std::set<std::string> in_use_;
  std::set<std::string> removing_;  // from the Node, by a write in progress
  std::string listed_for_;          // the uid of the Node whose CSINode has `drivers_`
  std::string trouble_;             // logged once
  Revision written_;                // the last own write of the Node
  bool busy_ = false;
  std::unique_ptr<bus::Timer> retry_timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
