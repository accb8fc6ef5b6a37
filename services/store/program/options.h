// The store's command line.
#pragma once

#include "bus/host/program.h"
#include "services/store/store.h"

namespace kubus::store {

void declare_options(Options* options);
// Returns the address space to reserve for the tables.
uint64_t map_bytes(const OptionValues& given);

struct ProgramOptions {
  std::string state_directory, api_down_file;
  uint64_t map_bytes = 0;
  StoreOptions store;
};

// kBadRequest names the option that is malformed.
Result<ProgramOptions> read_options(const bus::HostProgram& program);

}  // namespace kubus::store
