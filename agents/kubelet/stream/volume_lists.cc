// How the StreamService lists the volumes that end with a container or its Pod.
#include <boost/json/serialize.hpp>

#include "agents/kubelet/pods/units.h"
#include "agents/kubelet/stream/stream_service.h"
#include "agents/kubelet/volumes/container_files.h"
#include "bus/ports/lanes.h"
#include "schemas/bus/envelope_generated.h"
#include "services/common/host/node/containers/container_options.h"

namespace kubus::kubelet {
namespace {

// Returns when the container first started. The runtime forgets old runs, so it may be an estimate.
int64_t first_start_of(const PodWorkers::View& view, const std::string& container) {
  constexpr int64_t kLongStart = 600 * kSecond;
  int64_t out = view.desired.started_at + kLongStart;
  for (const ContainerStatus& run : view.observed.containers) {
    if (run.name != container) continue;
    if (run.attempt == 0) return run.started_at;
    out = std::min(out, run.started_at);
  }
  return out;
}

}  // namespace

void StreamService::serve_volumes(const wire::StreamCommandT& c, const PodWorkers::View& view,
                                  Opened opened) {
  const ContainerStatus* latest = view.observed.latest(c.container);
  auto answer = std::make_shared<std::string>("{}");
  const bool keeps_files = std::ranges::any_of(
      view.desired.containers, [](const auto& one) { return !one.restarted_run.empty(); });
  auto list = [answer, run = latest != nullptr ? *latest : ContainerStatus(),
               checks = c.connect->command[0] == containers::kCheckTransientVolumes,
               socket = identity_.runtime_socket, volumes_dir = identity_.volumes_dir(c.uid),
               pod_start = view.desired.started_at, first_start = first_start_of(view, c.container),
               keeps_files] {
    if (run.id.empty() || socket.empty()) return;
    auto files = ContainerFiles::find(socket, run.id);
    if (!files) return answer->clear();  // as from an earlier release
    boost::json::object out;
    for (const auto& [path, directory] :
         checks ? files->transient_volumes(volumes_dir) : files->image_volumes()) {
      const bool is_of_run = !keeps_files && files->image_volumes().contains(path);
      out[path] = checks &&
                  has_written_files(directory, pod_start, is_of_run ? run.started_at : first_start);
    }
    *answer = boost::json::serialize(out);
  };
  auto send = [answer, waiting = hold(std::move(opened))] {
    if (waiting->gone) return;
    waiting->client->open();
    waiting->client->write(stream::Channel::kOut, *answer);
    waiting->client->end({});
  };
  ports_.workers.run(bus::hanging_lane("volume-lists"), list, lifetime_.bind(send));
}

}  // namespace kubus::kubelet
