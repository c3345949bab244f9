// Runs a model once in ONNX Runtime, on one thread, between the marks that trace.cpp looks for.
// Usage: onnxruntime LIBRARY MODEL [warm]. With "warm", an uncounted run comes first.
// The npm package has no headers, so functions are found by their position in the C API's table,
// which never changes.
#include <dlfcn.h>
#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>

namespace {

enum {
  kGetErrorMessage = 2,
  kCreateEnv = 3,
  kCreateSession = 7,
  kRun = 9,
  kCreateSessionOptions = 10,
  kSetIntraOpNumThreads = 24,
  kSessionGetInputTypeInfo = 33,
  kSessionGetInputName = 36,
  kSessionGetOutputName = 37,
  kCreateTensorAsOrtValue = 48,
  kGetTensorMutableData = 51,
  kCastTypeInfoToTensorInfo = 55,
  kGetDimensions = 62,
  kGetAllocatorWithDefaultOptions = 78,
};
enum { kApiVersion = 17, kLogErrors = 3, kFloat = 1 };
enum { kMark = 10001, kBegin = 0, kStop = 1, kPrint = 2 };  // As in trace.cpp.

void* const* api = nullptr;

template <typename... Arguments>
void* invoke(void* function, Arguments... arguments) {
  return reinterpret_cast<void* (*)(Arguments...)>(function)(arguments...);
}

template <typename... Arguments>
void call(int position, Arguments... arguments) {
  void* status = invoke(api[position], arguments...);
  if (status == nullptr) return;
  fprintf(stderr, "ONNX Runtime: %s\n", static_cast<char*>(invoke(api[kGetErrorMessage], status)));
  _exit(EXIT_FAILURE);
}

// A tensor for the session's first input, which must be a float32 image.
void* make_input(void* session, void* allocator) {
  const size_t first = 0;
  const size_t rank = 4;
  void* type = nullptr;
  void* info = nullptr;
  void* input = nullptr;
  int64_t shape[4] = {0};
  float* values = nullptr;
  call(kSessionGetInputTypeInfo, session, first, &type);
  call(kCastTypeInfoToTensorInfo, type, &info);
  call(kGetDimensions, info, shape, rank);
  call(kCreateTensorAsOrtValue, allocator, shape, rank, kFloat, &input);
  call(kGetTensorMutableData, input, &values);
  for (int64_t i = 0; i < shape[0] * shape[1] * shape[2] * shape[3]; ++i) {
    values[i] = static_cast<float>(i * 7919 % 1000) / 500 - 1;
  }
  return input;
}

}  // namespace

int main(int argc, char** argv) {
  void* library = argc < 3 ? nullptr : dlopen(argv[1], RTLD_NOW);
  if (library == nullptr) {
    fprintf(stderr, "usage: onnxruntime LIBRARY MODEL [warm]; the library must be loadable\n");
    return EXIT_FAILURE;
  }
  const auto* base = static_cast<void* const*>(invoke(dlsym(library, "OrtGetApiBase")));
  api = static_cast<void* const*>(invoke(base[0], kApiVersion));
  const size_t first = 0;
  const size_t one = 1;
  void* environment = nullptr;
  void* options = nullptr;
  void* session = nullptr;
  void* allocator = nullptr;
  char* input_name = nullptr;
  char* output_name = nullptr;
  call(kCreateEnv, kLogErrors, "hyps", &environment);
  call(kCreateSessionOptions, &options);
  call(kSetIntraOpNumThreads, options, 1);
  call(kCreateSession, environment, argv[2], options, &session);
  call(kGetAllocatorWithDefaultOptions, &allocator);
  call(kSessionGetInputName, session, first, allocator, &input_name);
  call(kSessionGetOutputName, session, first, allocator, &output_name);
  void* input = make_input(session, allocator);
  for (int runs = argc > 3 ? 2 : 1; runs > 0; --runs) {
    void* output = nullptr;
    syscall(kMark, kBegin);
    call(kRun, session, nullptr, &input_name, &input, one, &output_name, one, &output);
    syscall(kMark, kStop);
  }
  syscall(kMark, kPrint);
  _exit(EXIT_SUCCESS);
}
