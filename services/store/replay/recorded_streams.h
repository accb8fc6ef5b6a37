// Serves the attachments of an export on byte streams, as kubelets do. Loop thread only.
#pragma once

#include <functional>
#include <memory>

#include "services/common/net/bytestream/ports.h"
#include "services/history/records/file/file.h"
#include "services/store/operation/recorded_nodes.h"

namespace kubus::store {

class RecordedStreams final : public RecordedNodes {
 public:
  // `now_ns` returns the replayed time.
  RecordedStreams(stream::StreamHost& host, archive::Attachments attachments,
                  std::function<int64_t()> now_ns)
      : host_(host), attachments_(std::move(attachments)), now_ns_(std::move(now_ns)) {}

  const std::string& endpoint() const override { return host_.endpoint(); }
  const std::string& public_key() const override { return host_.public_key(); }
  std::string nodes_with(std::string_view subresource) const override;
  Status expect(wire::StreamCommandT command) override;

 private:
  stream::StreamHost& host_;
  archive::Attachments attachments_;
  std::function<int64_t()> now_ns_;
};

}  // namespace kubus::store
