hyps_component(engine COMPUTES USES base cnn LINKS dnnl XNNPACK pthreadpool gomp fmt::fmt)
# So that additions and multiplications are fused under sanitizers too: the bits are those of a release.
target_compile_options(hyps_engine PRIVATE
                       $<$<AND:$<NOT:$<CONFIG:Release>>,$<CXX_COMPILER_ID:GNU>>:-fexpensive-optimizations>)
# Vectors are passed only to inlined functions, so their ABI is irrelevant. Without errno, square roots are vectorised.
target_compile_options(hyps_engine PRIVATE -Wno-psabi -fno-math-errno)

# What only asks how a graph would be computed, or how many CPUs there are, needs none of the libraries.
get_target_property(sources hyps_engine SOURCES)
set(lowering ${sources})
list(FILTER lowering INCLUDE REGEX "/engine/(cpus|program|fusion|patterns)\\.cpp$")
list(REMOVE_ITEM sources ${lowering})
set_target_properties(hyps_engine PROPERTIES SOURCES "${sources}")
add_library(hyps_lowering STATIC ${lowering})
target_compile_options(hyps_lowering PRIVATE ${instrumented})
target_link_libraries(hyps_lowering PUBLIC hyps_base hyps_cnn PRIVATE fmt::fmt)
target_link_libraries(hyps_engine PUBLIC hyps_lowering)
