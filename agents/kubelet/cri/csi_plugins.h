// CSI node plugins as a port: programs on the node that mount volumes. Completions run on the loop
// thread, later; never after the object is destroyed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::kubelet {

using CsiMap = std::map<std::string, std::string>;

// What a plugin reports at its socket in the registry.
struct PluginOffer {
  std::string type, name;
  std::string endpoint;  // the socket of its service; "" : the same socket
  std::vector<std::string> versions;
};

struct CsiNodeInfo {
  std::string id;           // the driver's name for the node
  int64_t max_volumes = 0;  // 0: no limit
  CsiMap topology;          // labels for the Node
  friend bool operator==(const CsiNodeInfo&, const CsiNodeInfo&) = default;
};

struct CsiCapabilities {
  bool stages = false, expands = false;
  bool counts_writers = false;  // it has the access modes kOnePod and kPodsOfOneNode
  bool sets_group = false;      // it applies fsGroup itself
};

// The numbers are the protocol's.
enum class CsiAccess : uint8_t {
  kOneNode = 1,
  kManyReaders = 3,
  kManyWriters = 5,
  kOnePod = 6,
  kPodsOfOneNode = 7,
};

enum class CsiCall : uint8_t { kStage, kUnstage, kPublish, kUnpublish, kExpand };

// The arguments of all calls; each sends those that it has.
struct CsiRequest {
  std::string volume_id;
  std::string staging_path, target_path;  // as the plugin sees them
  bool block = false, read_only = false;
  CsiAccess access = CsiAccess::kOneNode;
  std::string fs_type, group;
  std::vector<std::string> mount_flags;
  CsiMap publish_context, volume_context, secrets;
  int64_t bytes = 0;  // the new size
};

class CsiPlugins {
 public:
  template <class T>
  using Done = std::function<void(Result<T>)>;
  virtual ~CsiPlugins() = default;

  // Returns the sockets in the registry by their path, each with a text that changes when the
  // socket is created again.
  virtual CsiMap sockets() = 0;
  virtual void get_offer(const std::string& socket, Done<PluginOffer> done) = 0;
  // Reports the result of the registration. `refusal` "" : success.
  virtual void notify(const std::string& socket, const std::string& refusal) = 0;

  virtual void get_node_info(const std::string& endpoint, Done<CsiNodeInfo> done) = 0;
  virtual void get_capabilities(const std::string& endpoint, Done<CsiCapabilities> done) = 0;
  // After kTimeout and kUnavailable the call may still take effect.
  virtual void call(const std::string& endpoint, CsiCall which, const CsiRequest& request,
                    Done<void> done) = 0;
};

// `registry`: the directory of the sockets. There is no thread until the first call.
std::unique_ptr<CsiPlugins> make_csi_plugins(std::string registry,
                                             std::function<void(std::function<void()>)> post);

}  // namespace kubus::kubelet
