// The processor for which the programs were compiled.
#pragma once

namespace kubus {

// In the notation of images and of Kubernetes.
#if defined(__x86_64__)
inline constexpr const char* kArchitecture = "amd64";
#elif defined(__aarch64__)
inline constexpr const char* kArchitecture = "arm64";
#else
#error "add the name that images use for this architecture"
#endif

}  // namespace kubus
