#!/bin/sh
# Builds programs for TestInstallers in the current folder, and packs them with the real tools. $1 is asar.
set -eu
PATH=$PATH:/usr/sbin
for build in pushed other; do
	mkdir -p $build/win $build/linux
	cd $build
	echo "const char *name = \"$build\"; int main(void) { return *name; }" >main.c
	clang-19 --target=x86_64-windows-msvc -g -gcodeview -c main.c
	lld-link-19 /debug /Brepro /nodefaultlib /entry:main /subsystem:console main.o /out:win/shop.exe
	gcc -g -Wl,--build-id main.c -o linux/shop
	cat >shop.wxs <<-END
		<Wix xmlns="http://schemas.microsoft.com/wix/2006/wi">
		<Product Id="*" Name="Shop" Language="1033" Version="1.0.0" Manufacturer="Acme" UpgradeCode="12345678-1234-1234-1234-111111111111">
		<Package InstallerVersion="200" Compressed="yes"/><Media Id="1" Cabinet="a.cab" EmbedCab="yes"/><Directory Id="TARGETDIR" Name="SourceDir">
		<Component Id="C" Guid="12345678-1234-1234-1234-222222222222"><File Id="f1" Name="shop.exe" Source="win/shop.exe"/></Component></Directory>
		<Feature Id="F" Level="1"><ComponentRef Id="C"/></Feature></Product></Wix>
	END
	wixl -o shop.msi shop.wxs
	mkdir external
	cp shop.msi external
	msiinfo extract shop.msi a.cab >external/A.CAB
	msibuild external/shop.msi -q "UPDATE Media SET Cabinet='a.cab'"
	tar cf external.tar external/A.CAB external/shop.msi
	7z a shop.7z win linux
	"$1" pack linux app.asar
	"$1" pack linux split.asar --unpack shop
	mksquashfs app.asar shop.snap -comp xz -mem 64M
	cat /bin/true shop.snap >shop.AppImage
	tar czf nested.tgz shop.msi shop.AppImage split.asar split.asar.unpacked
	cd ..
done

mkdir closed
printf 'OutFile closed/nsis.exe\nSection\nFile pushed/win/shop.exe\nSectionEnd\n' >shop.nsi
makensis -V1 shop.nsi
{ printf '#!/bin/sh\ntail -n +3 "$0" | tar xz; exit\n' && tar cz other/linux; } >closed/script
mke2fs -q -t ext4 -d other/linux closed/rootfs 1M
find other/linux | cpio -o -H newc >closed/initrd
genisoimage -quiet -o closed/disc other/linux
cat pushed/win/shop.exe other/shop.7z >closed/unpack.exe
head -c 3000 pushed/shop.msi >closed/cut.msi
7z a -psecret closed/secret.7z pushed/win
cp other/split.asar closed
tar cf closed.tar closed

mkdir msi truncated
cp pushed/external/shop.msi msi/lonely.msi
cp pushed/external/shop.msi truncated
head -c 200 pushed/external/A.CAB >truncated/a.cab
variant() { # output, file for the Binary table, another sed command
	sed -e "s|<Media|<Binary Id=\"Setup\" SourceFile=\"$2\"/>&|" -e 's|win/|pushed/win/|' -e "$3" pushed/shop.wxs >variant.wxs
	wixl -o "$1" variant.wxs
}
variant msi/wrapper.msi closed/nsis.exe 's|<File [^>]*>|<CreateFolder/>|'
variant msi/readme.msi other/linux/shop 's|<File [^>]*>|<File Id="f1" Name="readme.txt" Source="shop.nsi"/>|'
variant msi/mixed.msi closed/nsis.exe ''
tar cf msi.tar msi
lld-link-19 /dll /noentry /nodefaultlib other/main.o /out:action.dll
cat other/external/A.CAB >>action.dll
variant pushed/action.msi action.dll ''
