#include "cli/objects/data_losses.h"

#include <fmt/format.h>

#include <cstdio>

namespace kubus::cli {

Status announce_data_losses(Session& session, const std::vector<inquiry::ProposedWrite>& writes) {
  auto losses = inquiry::data_losses(session, writes);
  if (!losses) return losses.error();
  std::fflush(stdout);
  for (const inquiry::DataLoss& loss : *losses) {
    if (loss.destroys()) fmt::print(stderr, "Data: {}\n", loss.text());
  }
  return {};
}

}  // namespace kubus::cli
