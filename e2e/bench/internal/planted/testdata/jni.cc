// An embedded Java VM, which is pushed. Its handler for signals writes a report and aborts.
#include <jni.h>
#include "bugs.h"

APART JNIEnv *start_java() {
	JavaVMOption options[] = {{"-Xmx8m"}, {"-Xint"}, {"-XX:+UseSerialGC"}, {"-XX:-UsePerfData"}, {"-XX:CompressedClassSpaceSize=4m"}, {"-XX:ReservedCodeCacheSize=4m"}};
	JavaVMInitArgs args{JNI_VERSION_10, 6, options};
	JavaVM *vm;
	JNIEnv *env;
	if (JNI_CreateJavaVM(&vm, (void **)&env, &args)) exit(1);
	return env;
}
BUG(scale_image, null) { start_java(); *nil = 1; }
BUG(split_bill, division) { start_java(); sink = 7 / zero; }
BUG(measure_text, null) { sink = start_java()->GetStringUTFLength((jstring)nil); }
BUG(give_up, panic) { start_java()->FatalError("no licence"); sink++; }
