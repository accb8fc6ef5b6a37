// The kubelet's command line.
#pragma once

#include <string>

#include "agents/kubelet/kubelet.h"
#include "schemas/lib/options/options.h"

namespace kubus::kubelet {

void declare_options(kubus::Options* options);

struct ProgramOptions {
  uint16_t stream_port = 0;                                // 0: any free one
  std::string certificate_file, key_file, client_ca_file;  // for HTTPS on that port; "" : none
  std::string endpoint;                                    // of the container runtime
  int hollow = 0;  // not 0: so many nodes with faked runtimes, instead of this machine's one
  size_t hollow_windows = 0, hollow_first = 0;
  KubeletOptions kubelet;  // client is left empty
};

// kBadRequest names the option that is missing or malformed.
Result<ProgramOptions> read_options(const OptionValues& given);

}  // namespace kubus::kubelet
