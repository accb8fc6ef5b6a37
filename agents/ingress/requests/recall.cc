#include "agents/ingress/requests/recall.h"

#include <algorithm>
#include <ratio>

#include "services/common/kinds/request_files/answers.h"

namespace kubus::ingress {

void recall_figures(bus::Ports ports, const std::string& directory, const std::string& node,
                    const test_requests::Recall& range, test_requests::RespondFigures respond) {
  // The namespace becomes a part of a path.
  if (range.ns.empty() || range.ns.find_first_of("./") != std::string::npos) return respond({});
  auto nanoseconds = [](int64_t seconds) {
    return std::clamp<int64_t>(seconds, 0, INT64_MAX / std::nano::den) * std::nano::den;
  };
  requests::Inquiry inquiry{
      .ns = range.ns,
      .query = {.until_ns = nanoseconds(range.until),
                .step_seconds = requests::kIntervalSeconds,
                .detailed = true},
      .since_ns = nanoseconds(range.since - range.since % requests::kIntervalSeconds)};
  auto found = std::make_shared<std::vector<requests::Figures>>();
  auto read = [found, directory, node, inquiry] {
    requests::each_record(requests::read_figures(directory, inquiry),
                          [&](requests::Figures figures) {
                            figures.node = node;
                            found->push_back(std::move(figures));
                          });
  };
  ports.workers.run("requests", read,
                    [found, respond = std::move(respond)] { respond(std::move(*found)); });
}

}  // namespace kubus::ingress
