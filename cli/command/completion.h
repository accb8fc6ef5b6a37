// Shell completion. The scripts only pass the command line to `kubus completion words`; candidates
// derive from the verbs' usage and options.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "schemas/lib/schema/registry.h"

namespace kubus::cli {

// For bash, and for zsh with or without bashcompinit.
std::string completion_script();

struct Completions {
  std::vector<std::string> words;  // sorted; one that ends in "/" or "=" isn't complete
  bool files = false;              // the shell adds names of files
};

// Returns the names of a kind's objects. `options` are the arguments that choose the cluster and
// the namespace.
using ListNames = std::function<std::vector<std::string>(const schema::KindInfo& kind,
                                                         const std::vector<std::string>& options)>;

// Returns the kinds of the cluster that `options` choose. Called only if kinds are needed.
using ListKinds = std::function<const schema::Registry&(const std::vector<std::string>& options)>;

// Completes the last argument, which may be empty.
Completions complete(std::vector<std::string> arguments, const ListKinds& list_kinds,
                     const ListNames& list_names);

}  // namespace kubus::cli
